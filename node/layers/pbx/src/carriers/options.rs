//! A SIP OPTIONS request, and its response.

use std::fmt::Display;

use fipple_model::Transport;

/// Longer than any status line.
pub(super) const LINE_MAX_BYTES: u64 = 200;

/// With `rport`, the response comes back to the sender, whatever Via says.
pub fn request(server: &dyn Display, transport: Transport, id: &str) -> String {
    let transport = transport.word().to_uppercase();
    format!(
        "OPTIONS sip:{server} SIP/2.0\r\nVia: SIP/2.0/{transport} fipple.invalid;rport;\
         branch=z9hG4bK{id}\r\nMax-Forwards: 70\r\nFrom: <sip:fipple@fipple.invalid>;tag={id}\r\n\
         To: <sip:{server}>\r\nCall-ID: {id}\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n"
    )
}

/// The status and the phrase, if this is a SIP response.
pub fn response(message: &[u8]) -> Option<String> {
    let line = message.strip_prefix(b"SIP/2.0 ")?.iter().take(LINE_MAX_BYTES as usize);
    Some(line.take_while(|it| (b' '..=b'~').contains(it)).map(|it| char::from(*it)).collect())
}
