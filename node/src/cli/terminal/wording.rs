//! Error messages for the command line, whose users know neither requests nor headers.

/// Adds the command that helps.
pub(super) fn with_advice(code: &str, message: &str) -> String {
    let message = message.trim_end_matches('.');
    advice(code).map_or_else(|| message.to_owned(), |advice| format!("{message}. {advice}"))
}

/// The command that helps, by REST's word for the error.
pub(super) fn advice(code: &str) -> Option<&'static str> {
    Some(match code {
        "unknown_channel" => "To list the calls, run `fipple calls`",
        "unknown_switch" => "To list the switches, run `fipple switches`",
        "unknown_member" => "To list the members, run `fipple members`",
        "unknown_token" => "To list this node's tokens, run `fipple token list`",
        "switch_unavailable" => "To see the state of the switches, run `fipple switches`",
        "node_unreachable" => "To see the state of the nodes, run `fipple members`",
        _ => return None,
    })
}
