//! Measures what one busy tenant costs the others, and large lists. ../README.md describes it.
//!
//!     cargo build --release --bin fipple
//!     cargo run --release -p fipple-tests -F bench --bin sharing [PART [DAYS]]

#![expect(clippy::disallowed_methods, reason = "a benchmark needs the real machine")]

mod figures;
mod import;
mod phones;
mod records;
mod webhooks;

fn main() {
    let mut arguments = std::env::args().skip(1);
    let (wanted, days) = (arguments.next(), arguments.next());
    let records = || records::search(days.as_ref().map_or(1, |days| days.parse().unwrap()));
    let parts: [(&str, &dyn Fn()); 6] = [
        ("crowd", &phones::register_in_a_crowd),
        ("upload", &phones::register_during_an_upload),
        ("webhooks", &webhooks::beside_hanging_servers),
        ("records", &records),
        ("phones", &phones::list_all),
        ("import", &import::a_million_lines),
    ];
    let is_wanted = |name: &str| wanted.as_ref().is_none_or(|wanted| wanted == name);
    assert!(parts.iter().any(|(name, _)| is_wanted(name)), "there is no part {wanted:?}");
    parts.iter().filter(|(name, _)| is_wanted(name)).for_each(|(_, part)| part());
}
