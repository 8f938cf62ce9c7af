//! The longest TwiML that a request can carry takes little memory, whether it is refused or not.

mod capped;

use fipple_model::no_fields;
use fipple_twiml::{Context, translate};

#[test]
fn no_response_is_expanded_before_it_is_counted() {
    let say = |loops: u32, text: &str| format!(r#"<Say loop="{loops}">{text}</Say>"#);
    let spelled = format!(r#"<say-as interpret-as="digits">{}</say-as>"#, "1".repeat(190_000));
    let questions = say(99, &"word ".repeat(250)).repeat(150);
    let language = "x".repeat(100_000);
    for (verbs, is_accepted) in [
        (say(0, &"We are open. ".repeat(4_600)), true),
        (say(0, &"We are open. ".repeat(14_000)), true),
        (say(1_000, &"We are open. ".repeat(14_000)), false),
        (say(0, &spelled), false),
        (format!("<Gather>{questions}</Gather>"), false),
        (format!(r#"<Say language="{language}" loop="2">{}</Say>"#, "a ".repeat(45_000)), true),
    ] {
        let cookies = no_fields();
        let context = Context { url: None, account: "a1", realm: "", api_key_id: "", cookies };
        let translation = translate(&format!("<Response>{verbs}</Response>"), context);
        assert_eq!(translation.is_ok(), is_accepted, "{}", &verbs[..60]);
    }
}
