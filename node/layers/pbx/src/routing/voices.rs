//! The languages in which a switch can speak to callers.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use fipple_cluster::net::Locked;
use fipple_control::calls::SwitchStore;
use fipple_protocol::peer::Refusal;
use tokio::time::Instant;

/// The sounds that FreeSWITCH offers, by language, with their folders. All have the same names.
const OFFERED: [(&str, &str); 9] = [
    ("en-us", "en/us/callie"),
    ("en-ca", "en/ca/june"),
    ("es-ar", "es/ar/mario"),
    ("fr-ca", "fr/ca/june"),
    ("pt-br", "pt/BR/karina"),
    ("ru-ru", "ru/RU/elena"),
    ("sv-se", "sv/se/jakob"),
    ("zh-cn", "zh/cn/sinmei"),
    ("zh-hk", "zh/hk/sinmei"),
];

/// How long a node remembers which sounds a switch has. People install them once.
const REMEMBERED: Duration = Duration::from_secs(600);

/// Accounts can name any language. Real ones name a few, and a pack has some 150 files in use.
const REMEMBERED_MAX: usize = 2_000;

/// A switch, its run, and a language or a file.
type Key = (String, Option<u64>, String);

/// Ends the folder of the switch's own language, which no call has to set.
const OWN_LANGUAGE: &str = "/.";

/// Where mod_sndfile looks for a file. Packs have a directory for each sample rate.
const RATES: [&str; 5] = ["8000/", "", "16000/", "32000/", "48000/"];

/// The folders with the sounds of each language and their files, as far as somebody has asked.
#[derive(Debug, Default)]
pub(super) struct Voices(Mutex<BTreeMap<Key, (Instant, Option<String>)>>);

impl Voices {
    /// The folder with the sounds of a language on the call's switch. None if the switch has none,
    /// or speaks that language anyway.
    pub(super) async fn folder(
        &self,
        switch: &str,
        store: &SwitchStore<'_>,
        language: &str,
    ) -> Result<Option<String>, Refusal> {
        let pack = self.pack(switch, store, language).await?;
        Ok(pack.filter(|folder| !folder.ends_with(OWN_LANGUAGE)))
    }

    /// Whether the switch has all of these stock files in a language.
    pub(super) async fn has_all(
        &self,
        switch: &str,
        store: &SwitchStore<'_>,
        language: &str,
        files: &[String],
    ) -> Result<bool, Refusal> {
        let Some(pack) = self.pack(switch, store, language).await? else { return Ok(false) };
        for (kind, name) in files.iter().filter_map(|file| file.split_once('/')) {
            let find = async {
                for path in RATES.map(|rate| format!("{pack}/{kind}/{rate}{name}")) {
                    if store.has_file(&path).await? {
                        return Ok(Some(path));
                    }
                }
                Ok(None)
            };
            let key = (switch.to_owned(), store.run(), format!("{pack}/{kind}/{name}"));
            if self.remembered(key, find).await?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn pack(
        &self,
        switch: &str,
        store: &SwitchStore<'_>,
        language: &str,
    ) -> Result<Option<String>, Refusal> {
        let folders = folders(language);
        let Some(first) = folders.first() else { return Ok(None) };
        let find = async {
            let sounds = store.global("sounds_dir").await?;
            let usual = store.global("sound_prefix").await?;
            for folder in folders.iter().map(|folder| format!("{sounds}/{folder}")) {
                // The switch speaks the language already, with the voice that its operator chose.
                if folder.rsplit_once('/').is_some_and(|(language, _)| {
                    let language = format!("{}/", language.to_ascii_lowercase());
                    usual.to_ascii_lowercase().starts_with(&language)
                }) {
                    return Ok(Some(usual + OWN_LANGUAGE));
                }
                if store.has_file(&format!("{folder}/voicemail")).await? {
                    return Ok(Some(folder));
                }
            }
            Ok(None)
        };
        self.remembered((switch.to_owned(), store.run(), first.clone()), find).await
    }

    async fn remembered(
        &self,
        key: Key,
        find: impl Future<Output = Result<Option<String>, Refusal>>,
    ) -> Result<Option<String>, Refusal> {
        let known = self.0.locked().get(&key).cloned();
        if let Some((_, path)) = known.filter(|(since, _)| since.elapsed() < REMEMBERED) {
            return Ok(path);
        }
        let found = find.await?;
        let mut known = self.0.locked();
        if known.len() >= REMEMBERED_MAX {
            known.clear();
        }
        known.insert(key, (Instant::now(), found.clone()));
        Ok(found)
    }
}

/// Where the sounds of a language can be: first the operator's own, then those that FreeSWITCH
/// offers for this country, then for another one. None if the text is no language, such as `de-de`.
fn folders(language: &str) -> Vec<String> {
    let language = language.to_ascii_lowercase().replace('_', "-");
    let is_code =
        |text: &str| text.len() == 2 && text.bytes().all(|byte| byte.is_ascii_lowercase());
    let (spoken, country) = language.split_once('-').unwrap_or((&language, &language));
    if !is_code(spoken) || !is_code(country) {
        return Vec::new();
    }
    let own = format!("{spoken}/{country}/fipple");
    let same = OFFERED.iter().filter(|(offered, _)| *offered == language);
    let similar =
        OFFERED.iter().filter(|(offered, _)| *offered != language && offered.starts_with(spoken));
    let offered = same.chain(similar).map(|(_, folder)| (*folder).to_owned());
    [own].into_iter().chain(offered).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_sounds_of_a_language_come_first() {
        assert_eq!(folders("fr-FR"), ["fr/fr/fipple", "fr/ca/june"]);
        assert_eq!(folders("zh_hk"), ["zh/hk/fipple", "zh/hk/sinmei", "zh/cn/sinmei"]);
        assert_eq!(folders("de"), ["de/de/fipple"]);
        for other in ["", "english", "../etc", "de-", "d\u{e9}-de"] {
            assert_eq!(folders(other), [""; 0], "{other}");
        }
    }
}
