//! Tells phones with the same username apart while no node answers.

use fipple_pbx::directory::shared_logins::{self, COPY};

use super::Keeper;

pub(super) fn answer(keeper: &Keeper<'_>, form: &[u8]) -> Option<String> {
    let file = keeper.folder.bytes(&format!("storage/fipple_phones.{COPY}.xml")).ok()??;
    shared_logins::answer(str::from_utf8(&file).ok()?, form)
}
