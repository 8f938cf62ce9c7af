//! The commands and answers of `fipple_sounds.lua`, which exchanges recordings with a switch.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::hex::from_hex;
use fipple_control::switch::scripts::{Reply, Script};
use fipple_protocol::Inert;

/// The command that reads a file below the folder of fipple's recordings. A script of the previous
/// release only reads slowly, and answers with its usage otherwise.
pub(super) fn read(name: &str, offset: usize, is_slow: bool) -> Inert {
    let read = Script::SOUNDS.verb("read").arg(name).arg(offset);
    if is_slow { read.line() } else { read.arg("hex").line() }
}

/// The command that makes a recording of the switch the copy with this name.
pub(super) fn take(name: &str, copy: &str) -> Inert {
    Script::SOUNDS.verb("take").arg(name).arg(copy).line()
}

/// The command that deletes a copy, or a file below `fipple/`.
pub(super) fn remove(name: &str) -> Inert {
    Script::SOUNDS.verb("remove").arg(name).line()
}

/// The command that deletes copies that are hardly played.
pub(super) fn clean() -> Inert {
    Script::SOUNDS.verb("clean").line()
}

/// The name of the copy of a recording.
pub(crate) fn copy_of(hash: &str) -> String {
    format!("fipple-{hash}.wav")
}

/// Its path, beside the switch's folder for fipple's recordings. None if the hash is not one.
pub(crate) fn path_of_copy(folder: &str, hash: &str) -> Option<String> {
    let recordings = folder.strip_suffix("fipple")?;
    super::SoundId::new("", hash).map(|_| format!("{recordings}{}", copy_of(hash)))
}

/// The name under which the script finds a recording: the account, the mailbox and the file. None
/// if the path cannot be part of a command.
pub(super) fn name_of(path: &str) -> Option<String> {
    let mut parts: Vec<_> = path.rsplit('/').take(3).collect();
    parts.reverse();
    let fits = |byte: u8| byte.is_ascii_alphanumeric() || b"._-".contains(&byte);
    let is_name =
        |part: &&str| !part.is_empty() && !part.starts_with('.') && part.bytes().all(fits);
    (parts.len() == 3 && parts.iter().all(is_name)).then(|| parts.join("/"))
}

/// What the script says about a piece of a file.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Read {
    /// The piece, and the length of the whole.
    Piece(Vec<u8>, usize),
    /// There is no such file.
    Gone,
}

/// Reads the answer to [`read`].
///
/// # Errors
/// What the switch says instead.
pub(super) fn piece(answer: &str) -> Result<Read, String> {
    if Reply(answer).error() == Some("gone") {
        return Ok(Read::Gone);
    }
    let rest = Script::SOUNDS.result(answer)?;
    let (length, text) = rest.split_once(' ').unwrap_or((rest, ""));
    let bytes = match text.strip_prefix("hex ") {
        Some(digits) => from_hex(digits),
        None => STANDARD.decode(text).ok(),
    };
    let piece = length.parse().ok().zip(bytes);
    let (length, bytes) = piece.ok_or_else(|| "the switch sent a damaged recording".to_owned())?;
    Ok(Read::Piece(bytes, length))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn answers_of_the_script_are_read() {
        assert_eq!(piece("+OK 5 aGVsbG8=\n"), Ok(Read::Piece(b"hello".into(), 5)));
        assert_eq!(piece("+OK 5 hex 68656c6c6f\n"), Ok(Read::Piece(b"hello".into(), 5)));
        assert_eq!(piece("+OK 0 \n"), Ok(Read::Piece(Vec::new(), 0)));
        assert_eq!(piece("-ERR gone\n"), Ok(Read::Gone));
        assert!(piece("+OK 5 hello!\n").is_err());
        assert!(piece("-ERR Cannot execute script\n").unwrap_err().contains("switch install"));
        assert_eq!(Script::SOUNDS.result("+OK /recordings/a.wav\n"), Ok("/recordings/a.wav"));
    }

    #[test]
    fn a_path_cannot_change_the_command() {
        let name = name_of("/var/lib/freeswitch/recordings/fipple/acme/ann-box/6f0e-4.wav");
        assert_eq!(name.as_deref(), Some("acme/ann-box/6f0e-4.wav"));
        for path in ["/a/b c/d.wav", "/a/../d.wav", "d.wav", "/a//d.wav", "/a/b/d.wav 0\n\napi x"] {
            assert_eq!(name_of(path), None, "{path}");
        }
    }
}
