//! Reads the text files that settings name.

use std::io::ErrorKind;
use std::path::Path;

use fipple_base::encoding::decode;

use crate::Error;

/// Reads a file that a setting names.
///
/// # Errors
/// If the file cannot be read, or is not text.
#[expect(clippy::disallowed_methods, reason = "operators keep these files wherever they like")]
pub(super) fn read(path: &Path) -> Result<String, Error> {
    let wrong = |detail| Error::Configuration { origin: path.display().to_string(), detail };
    match std::fs::read(path) {
        Ok(bytes) => decode(&bytes).map_err(wrong),
        // The command line says how to get access to the file.
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            Err(Error::file("read", &path.display())(error))
        }
        Err(error) => Err(wrong(format!("cannot read this file: {error}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_file_is_a_wrong_setting() {
        let error = read(Path::new("/nonexistent/fipple.toml")).unwrap_err();
        assert!(matches!(error, Error::Configuration { .. }));
        assert!(error.to_string().contains("/nonexistent/fipple.toml"), "{error}");
    }
}
