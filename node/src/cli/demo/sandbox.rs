//! What an application needs in order to use the demo, as environment variables.

use std::io::Write;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::Error;

/// The variable that names a running demo.
pub(super) const DEMO_VARIABLE: &str = "FIPPLE_DEMO";

/// The office's account, as an application sees it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Sandbox {
    /// The demo's own port, which outlives every node.
    pub(super) address: SocketAddr,
    pub(super) account_id: String,
    pub(super) api_key: String,
    pub(super) api_key_id: String,
    pub(super) did: String,
}

/// Where a running demo takes scripted calls, and the key for that.
#[derive(Clone, Debug)]
pub(super) struct Access {
    pub(super) address: SocketAddr,
    pub(super) api_key: String,
}

impl Access {
    /// Reads `KEY@ADDRESS`.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        let parts = text.rsplit_once('@').and_then(|(key, address)| {
            Some(Self { address: address.parse().ok()?, api_key: key.to_owned() })
        });
        parts.filter(|it| it.address.ip().is_loopback()).ok_or_else(|| {
            format!("must be KEY@127.0.0.1:PORT, as `fipple demo` prints it in {DEMO_VARIABLE}")
        })
    }
}

impl Sandbox {
    pub(super) fn access(&self) -> Access {
        Access { address: self.address, api_key: self.api_key.clone() }
    }

    pub(super) fn variables(&self) -> [(&'static str, String); 6] {
        [
            ("API_URL", format!("http://{}", self.address)),
            ("ACCOUNT_ID", self.account_id.clone()),
            ("API_KEY", self.api_key.clone()),
            ("API_KEY_ID", self.api_key_id.clone()),
            ("DID", self.did.clone()),
            (DEMO_VARIABLE, format!("{}@{}", self.api_key, self.address)),
        ]
    }

    /// Lines that a shell and dotenv can read. No value needs quotes.
    pub(super) fn exports(&self, indent: &str) -> String {
        self.variables().map(|(name, value)| format!("{indent}export {name}={value}\n")).concat()
    }
}

/// The file of `--env-file`. Scripts wait for it, so it appears whole and goes with the demo.
pub(super) struct EnvFile(PathBuf);

impl EnvFile {
    /// Only its owner can read it.
    pub(super) fn write(path: &Path, sandbox: &Sandbox) -> Result<Self, Error> {
        let write = || {
            let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
            let mut file = tempfile::NamedTempFile::new_in(folder.unwrap_or(Path::new(".")))?;
            file.write_all(sandbox.exports("").as_bytes())?;
            file.persist_noclobber(path).map_err(|failed| failed.error)
        };
        write().map_err(Error::file("create", &path.display()))?;
        Ok(Self(path.to_owned()))
    }
}

impl Drop for EnvFile {
    fn drop(&mut self) {
        let _gone = std::fs::remove_file(&self.0);
    }
}
