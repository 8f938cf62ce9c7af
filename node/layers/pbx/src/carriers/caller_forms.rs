//! A caller's number as the trunk has sent it, and in E.164. Callflows and phones get the second.
//! CDRs, events and applications keep the first.

/// The variable with `RAW:E164`, on each leg of a call whose caller had to be normalized.
pub(crate) const VARIABLE: &str = "fipple_caller_forms";

/// What the caller's channel gets. `exported` names the variables that its legs inherit.
pub(crate) fn variables(raw: &str, e164: &str, exported: &str) -> [(String, String); 2] {
    [
        (VARIABLE.to_owned(), format!("{raw}:{e164}")),
        ("export_vars".to_owned(), format!("{VARIABLE},{exported}")),
    ]
}

/// None if `number` is not that caller's.
pub(crate) fn in_e164<'a>(number: &str, forms: &'a str) -> Option<&'a str> {
    forms.strip_prefix(number)?.strip_prefix(':')
}

/// Any other number stays as it is.
pub(crate) fn as_received<'a>(number: &'a str, forms: &'a str) -> &'a str {
    forms.strip_suffix(number).and_then(|rest| rest.strip_suffix(':')).unwrap_or(number)
}

/// The same for the caller in an event, given its headers.
pub(crate) fn in_event(number: &str, header: impl Fn(&str) -> String) -> String {
    as_received(number, &header("variable_fipple_caller_forms")).to_owned()
}
