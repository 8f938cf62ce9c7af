//! The audio in an account's export.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use fipple_base::hex::to_hex;
use fipple_pbx::accounts::export_format::AudioChunk;
use fipple_pbx::media::SOUND_MAX_BYTES;
use ring::digest::{SHA256, digest};

/// Joins chunks into files, one file at a time.
#[derive(Default)]
pub(super) struct Assembler(Vec<u8>);

impl Assembler {
    /// Returns the file with its last chunk.
    pub(super) fn add(&mut self, chunk: &AudioChunk) -> Result<Option<Vec<u8>>, String> {
        let is_intact = STANDARD.decode_vec(&chunk.base64, &mut self.0).is_ok()
            && self.0.len() <= SOUND_MAX_BYTES
            && (!chunk.is_last || to_hex(digest(&SHA256, &self.0).as_ref()) == chunk.audio);
        if !is_intact {
            return Err(format!("the audio file {} is damaged", chunk.audio));
        }
        Ok(chunk.is_last.then(|| std::mem::take(&mut self.0)))
    }
}
