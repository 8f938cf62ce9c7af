//! What only a router's switch needs.

use std::time::Duration;

use fipple_base::Error;
use fipple_cluster::net::Host;
use fipple_services::managed::folder::Folder;

use super::configuration::self_signed;

/// What a power cut can cost. Linux alone would wait for half a minute.
const FLUSH_INTERVAL: Duration = Duration::from_secs(2);

/// The key and certificate for DTLS-SRTP.
const DTLS_FILE: &str = "certs/dtls-srtp.pem";

/// Brings voicemail, CDRs and balances onto the flash. FreeSWITCH never asks for that, and people
/// restart a router by pulling its plug. A flush writes nothing unless something has changed.
pub(super) fn keep_flushing(host: &Host, folder: &Folder) -> Result<(), Error> {
    let directory = folder.create("")?;
    // On a thread of its own, because slow flash must not delay a directory lookup.
    host.store_thread.serve(Box::pin(async move {
        let mut was_failing = false;
        loop {
            tokio::time::sleep(FLUSH_INTERVAL).await;
            let flushed = directory.flush_file_system();
            if !was_failing && let Err(error) = &flushed {
                tracing::error!(%error, "cannot flush the switch's files: check the disk");
            }
            was_failing = flushed.is_err();
        }
    }));
    Ok(())
}

/// Gives FreeSWITCH an elliptic key. It would otherwise search for one of 4,096 bits for RSA before
/// it starts, which takes a router minutes.
pub(super) fn write_dtls_key(folder: &Folder) -> Result<(), Error> {
    // It discards a shorter key by renaming it to this, and keeps the key if that fails.
    folder.create(&format!("{DTLS_FILE}.old"))?;
    if folder.bytes(DTLS_FILE)?.is_some() {
        return Ok(());
    }
    let made = self_signed()?;
    folder.put(DTLS_FILE, &(made.signing_key.serialize_pem() + &made.cert.pem()))
}
