//! Whatever an application's server responds: TwiML, and cookies.

#![no_main]

#[path = "../../twiml/tests/capped/mod.rs"]
mod capped;

use fipple_twiml::{Context, cookies, translate};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let mut jar = serde_json::Map::new();
    cookies::set(&mut jar, "app.example", text.lines().last().unwrap_or_default(), 0);
    let url = "https://app.example/voice?a=1".parse().ok();
    let (account, realm) = ("a1", "shop.example");
    let context = Context { url: url.as_ref(), account, realm, api_key_id: "k", cookies: &jar };
    _ = translate(text, context);
});
