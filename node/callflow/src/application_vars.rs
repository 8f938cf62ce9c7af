//! An application's own data on a call, which events and CDRs show as `custom_application_vars`.
//!
//! Steps read each value from `account_NAME`, but collected digits and caller IDs have that prefix
//! too. So what may be shown has a copy in one variable, which `fipple_step.lua` merges and exports
//! to the call's later legs.

use std::collections::BTreeMap;

/// The channel variable with the copy: `NAME:VALUE` with the value in hex, joined by dots.
pub const VARIABLE: &str = "fipple_app_vars";

/// How long all names and values can be together, in bytes, as in `fipple_step.lua`. The switch
/// copies them into each event of each leg.
pub const MAX_BYTES: usize = 1_000;

/// The value of [`VARIABLE`], without the variables that do not fit.
pub(crate) fn write<'a>(variables: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let entry = |(name, value): (&str, &str)| {
        let hex: Vec<_> = value.bytes().map(|byte| format!("{byte:02x}")).collect();
        format!("{name}:{}", hex.concat())
    };
    fitting(variables).map(entry).collect::<Vec<_>>().join(".")
}

/// The variables in a value of [`VARIABLE`]. An empty one is unset.
pub fn read(text: &str) -> BTreeMap<String, String> {
    let entry = |entry| {
        let (name, hex) = str::split_once(entry, ':')?;
        let byte = |at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
        let bytes = (0..hex.len()).step_by(2).map(byte).collect::<Option<_>>()?;
        Some((name.to_owned(), String::from_utf8(bytes).ok().filter(|it| !it.is_empty())?))
    };
    fitting(text.split('.').filter_map(entry)).collect()
}

/// Those that fit into [`MAX_BYTES`]. A value is never cut.
pub fn fitting<T: AsRef<str>>(
    variables: impl IntoIterator<Item = (T, T)>,
) -> impl Iterator<Item = (T, T)> {
    let mut room = MAX_BYTES;
    variables.into_iter().filter(move |(name, value)| {
        let left = room.checked_sub(name.as_ref().len() + value.as_ref().len());
        room = left.unwrap_or(room);
        left.is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_read_back_whole_or_not_at_all() {
        let long = "x".repeat(MAX_BYTES);
        let written = write([("a", "1.:%26 \u{e9}"), ("long", &long), ("unset", ""), ("b", "2")]);
        let expected = [("a", "1.:%26 \u{e9}"), ("b", "2")].map(|(a, b)| (a.into(), b.into()));
        assert_eq!(read(&written), expected.into());
        assert!(read("a.b:3.c:zz.d:ff.e:\u{e9}").is_empty());
    }

    #[test]
    fn the_script_has_the_same_name_and_limit() {
        let script = include_str!("../../../deploy/freeswitch/scripts/fipple_step.lua");
        assert!(script.contains(&format!(" = \"{VARIABLE}\", {MAX_BYTES}\n")));
    }
}
