//! Parses log filters, in which a module can also be named without its layer, or by a former path.

use std::str::FromStr;

use tracing_subscriber::filter::{LevelFilter, Targets};

use super::compat::log_targets::{ALIASES, MOVED};

/// Each is a crate, which a filter may name like a module: `fipple::pbx` is `fipple_pbx`.
const LAYERS: [&str; 7] = ["api", "base", "control", "keeper", "pbx", "services", "store"];

/// Parses a level, or levels by module such as `info,fipple::calls=debug`.
///
/// # Errors
/// What is wrong with the text.
pub fn parse(filter: &str) -> Result<Targets, String> {
    // The parser would treat a mistyped level as a module, and log nothing else.
    let is_level = |word: &&str| word.contains('=') || LevelFilter::from_str(word.trim()).is_ok();
    if let Some(word) = filter.split(',').find(|word| !is_level(word)) {
        return Err(format!("{word:?} is not a log level"));
    }
    let written = Targets::from_str(filter).map_err(|error| format!("{filter:?}: {error}"))?;
    let mut targets = written.clone();
    // They come longest first. The longest has to win, so it is added last.
    for (target, level) in written.iter().collect::<Vec<_>>().into_iter().rev() {
        let mut paths = Vec::from_iter(target.strip_prefix("fipple_").map(str::to_owned));
        if let Some(module) = target.strip_prefix("fipple::") {
            paths.extend(LAYERS.iter().filter_map(|layer| renamed(module, layer, layer)));
            paths.extend(followed(module, ALIASES));
        }
        for path in paths {
            for path in followed(&path, MOVED).into_iter().chain([path]) {
                targets = targets.with_target(format!("fipple_{path}"), level);
            }
        }
    }
    Ok(targets)
}

/// What a filter has to name after these renames, beside what it matches anyway.
fn followed(filter: &str, renames: &[(&str, &str)]) -> Vec<String> {
    let elsewhere = renames.iter().filter(|(_, new)| !new.starts_with(filter));
    elsewhere.filter_map(|(old, new)| renamed(filter, old, new)).collect()
}

/// A filter matches each module whose name it begins.
fn renamed(filter: &str, old: &str, new: &str) -> Option<String> {
    let rest = filter.strip_prefix(old).or(old.starts_with(filter).then_some(""))?;
    Some(format!("{new}{rest}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_module_has_its_short_name_and_its_path() {
        for (filter, module, is_logged) in [
            ("fipple::calls=debug", "control::calls::owned", true),
            ("fipple::calls=debug", "control::switch", false),
            ("fipple::call=debug", "control::calls", true),
            ("fipple::control=debug", "control::switch", true),
            ("fipple::log::repair=debug", "store::journal::repair", true),
            ("fipple::log::repair=debug", "store::journal::index", false),
            ("fipple::webhooks=debug", "pbx::webhook_events::live_calls", true),
            ("fipple::api::server=off,fipple::api=debug", "services::runtime::http::server", false),
            ("fipple::api=off,fipple::api::server=debug", "services::runtime::http::server", true),
            ("fipple::api=off,fipple::api::http=debug", "services::runtime::http::server", true),
            ("fipple::services::notifications=debug", "services::voicemail::mwi", true),
            ("fipple::credit=debug", "services::billing::credit::script", true),
            ("fipple::credit=debug", "services::billing::fraud", false),
            ("fipple_api=debug", "services::backup::routes::contents", true),
            ("fipple_api=debug", "services::backup::gathering", false),
            (
                "fipple_api=debug,fipple_services::runtime::http=off",
                "services::runtime::http::server",
                false,
            ),
            ("fipple_services::notices=debug", "services::billing::fraud", true),
            ("fipple_services::billing=debug", "services::billing::fraud", true),
            ("fipple=debug", "pbx::media", true),
            ("fipple_pbx::media=debug", "pbx::media", true),
            ("fipple::pbx::media=debug", "pbx::rates", false),
            ("fipple::keeper::pair=debug", "keeper::pair", true),
            ("fipple::cli=debug", "keeper::pair", true),
            ("fipple::c=debug", "cluster::peers", false),
            ("debug,fipple::sounds=warn", "pbx::media", false),
        ] {
            let target = format!("fipple_{module}");
            let enabled = parse(filter).unwrap().would_enable(&target, &tracing::Level::DEBUG);
            assert_eq!(enabled, is_logged, "{filter} for {module}");
        }
    }

    /// Whether a filter that names one module still reaches one that exists.
    fn reaches_a_module(name: &str) -> bool {
        let targets = parse(&format!("{name}=debug")).unwrap();
        targets.iter().filter_map(|(target, _)| target.strip_prefix("fipple_")).any(|path| {
            let path = format!("{path}::").replacen("::", "/src/", 1).replace("::", "/");
            let file = fipple_checkout::path("node/layers").join(path.trim_end_matches('/'));
            file.exists() || file.with_extension("rs").exists()
        })
    }

    #[test]
    fn each_alias_names_a_module() {
        for (alias, _) in ALIASES {
            assert!(reaches_a_module(&format!("fipple::{alias}")), "{alias}");
        }
    }

    #[test]
    fn each_module_that_logged_in_0_3_0_keeps_its_name() {
        assert!(!reaches_a_module("fipple_services::nowhere"));
        for module in include_str!("../../../tests/fixtures/log-targets-0.3.0.txt").lines() {
            assert!(reaches_a_module(module), "add {module} to MOVED");
        }
    }
}
