//! Saves flags in a node's configuration file.

use fipple_cluster::net::Host;
use serde_json::Value;

use crate::Error;
use crate::config::{CONFIG_FILE, Settings};

/// Sets the keys whose value is not null. True if that has changed the file.
pub(super) fn remember(host: &Host, settings: &[(&str, Value)]) -> Result<bool, Error> {
    let old = host.disk.read(CONFIG_FILE).map_err(Error::file("read", &CONFIG_FILE))?;
    let old = String::from_utf8_lossy(&old.unwrap_or_default()).into_owned();
    let given = settings.iter().filter(|(_, value)| !value.is_null());
    let new = given.fold(old.clone(), |text, (key, value)| with_setting(&text, key, value));
    if new != old {
        Settings::parse(&new, CONFIG_FILE)?;
        let written = host.disk.replace(CONFIG_FILE, new.as_bytes());
        written.map_err(Error::file("write", &CONFIG_FILE))?;
    }
    Ok(new != old)
}

/// Sets a top-level key, and keeps all other lines.
pub(super) fn with_setting(toml: &str, key: &str, value: &Value) -> String {
    // JSON's strings and arrays of strings are TOML's as well.
    with_line(toml, key, &format!("{key} = {value}"))
}

pub(super) fn without_setting(toml: &str, key: &str) -> String {
    with_line(toml, key, "").trim_start().to_owned()
}

fn with_line(toml: &str, key: &str, setting: &str) -> String {
    let mut lines: Vec<_> = toml.trim_start_matches('\u{feff}').lines().collect();
    let place_of = |start: &str| {
        let mut top = lines.iter().take_while(|line| !line.trim_start().starts_with('['));
        top.position(|line| line.split_once('=').is_some_and(|(name, _)| name.trim() == start))
    };
    match place_of(key).or_else(|| place_of(&format!("# {key}"))) {
        Some(place) => {
            // A list may continue on the following lines.
            let is_whole =
                |end: &usize| Settings::parse(&lines[place..=*end].join("\n"), CONFIG_FILE).is_ok();
            let end = (place..lines.len()).find(is_whole).unwrap_or(place);
            lines.drain(place..end);
            lines[place] = setting;
        }
        None => lines.insert(0, setting),
    }
    lines.join("\n") + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_replaces_only_its_own_line() {
        let set = |toml| with_setting(toml, "api", &"127.0.0.1:1".into());
        let line = "api = \"127.0.0.1:1\"\n";
        assert_eq!(
            set("# api = 1\napi=2\napi_cors = []"),
            format!("# api = 1\n{line}api_cors = []\n")
        );
        assert_eq!(set("# ours\n# api = 1\n"), format!("# ours\n{line}"));
        let list = with_setting("seeds = [\n\"a\",\n]\nweight = 1", "seeds", &vec!["b"].into());
        assert_eq!(list, "seeds = [\"b\"]\nweight = 1\n");
        assert_eq!(set("[table]\napi = 1\n"), format!("{line}[table]\napi = 1\n"));
    }
}
