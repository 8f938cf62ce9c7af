//! Parses log filters, in which a module can also be named without its layer.

use std::str::FromStr;

use tracing_subscriber::filter::{LevelFilter, Targets};

/// The names that filters may use for modules that log, and their paths.
const ALIASES: &[(&str, &str)] = &[
    ("accounts", "pbx::accounts"),
    ("alerts", "services::emergency_alerts"),
    ("api::backup_contents", "api::data::backup_contents"),
    ("api::channels", "api::calls::channels"),
    ("api::clock", "api::cluster::clock"),
    ("api::envelope", "api::http::envelope"),
    ("api::erasures", "api::data::erasures"),
    ("api::provision", "api::phones::provision"),
    ("api::server", "api::http::server"),
    ("attached", "control::attached"),
    ("backup", "services::backup"),
    ("backup_schedule", "services::backup_schedule"),
    ("calls", "control::calls"),
    ("carriers", "pbx::carriers"),
    ("catalog", "pbx::catalog"),
    ("chains", "pbx::ancestors"),
    ("changes", "pbx::changes"),
    ("cli::keeper", "keeper"),
    ("credit", "services::credit"),
    ("delivery", "services::delivery"),
    ("directory", "pbx::directory"),
    ("documents", "store::documents"),
    ("events", "pbx::events"),
    ("failover", "services::what_if"),
    ("faxes", "services::faxes"),
    ("health", "pbx::sip_health"),
    ("https", "services::https"),
    ("log", "store::journal"),
    ("lookups", "pbx::directory_lookups"),
    ("managed", "services::managed"),
    ("notices", "services::notices"),
    ("notifications", "services::notifications"),
    ("notifications::lamps", "services::mwi"),
    ("notifications::mwi", "services::mwi"),
    ("outbox", "services::outbox"),
    ("probes", "services::probes"),
    ("provisioning", "pbx::provisioning"),
    ("purge", "services::purge"),
    ("rates", "pbx::rates"),
    ("records", "pbx::records"),
    ("routing", "pbx::routing"),
    ("services::notifications::mwi", "services::mwi"),
    ("sms", "services::sms"),
    ("sounds", "pbx::media"),
    ("standby", "services::standby"),
    ("storage", "store::disk_health"),
    ("streams", "services::streams"),
    ("switch", "control::switch"),
    ("ties", "pbx::tie_lines"),
    ("webhook_events", "pbx::webhook_events"),
    ("webhooks", "services::webhooks"),
    ("webhooks::live_calls", "pbx::webhook_events::live_calls"),
];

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
        let Some(module) = target.strip_prefix("fipple::") else { continue };
        let aliases = ALIASES.iter().copied().filter(|(_, path)| !path.starts_with(module));
        for (alias, path) in LAYERS.map(|layer| (layer, layer)).into_iter().chain(aliases) {
            // A filter matches each module whose name it begins.
            let rest = module.strip_prefix(alias).or(alias.starts_with(module).then_some(""));
            if let Some(rest) = rest {
                targets = targets.with_target(format!("fipple_{path}{rest}"), level);
            }
        }
    }
    Ok(targets)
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
            ("fipple::api::server=off,fipple::api=debug", "api::http::server", false),
            ("fipple::api=off,fipple::api::server=debug", "api::http::server", true),
            ("fipple::api=off,fipple::api::http=debug", "api::http::server", true),
            ("fipple::services::notifications=debug", "services::mwi", true),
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

    #[test]
    fn each_alias_names_a_module() {
        for (_, path) in ALIASES {
            let path = path.replacen("::", "/src/", 1).replace("::", "/");
            let file = fipple_checkout::path("node/layers").join(&path);
            assert!(file.exists() || file.with_extension("rs").exists(), "{path}");
        }
    }
}
