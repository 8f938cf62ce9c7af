//! Fills in the defaults, and checks what no single setting shows.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use fipple_api::{KeyDigest, TlsMaterial};
use fipple_base::address::{is_address, with_default_port};
use fipple_control::switch::fallback::NAME_MAX_BYTES;
use fipple_control::switch::{Fallback, SwitchConfig};
use fipple_store::documents::Kept;

use super::settings::{Settings, SwitchSettings, TlsSettings};
use super::{Config, SHIPPED_PASSWORD, text};
use crate::Error;

/// The port of the SIP profile `internal`, as FreeSWITCH ships.
const PHONE_PORT: u16 = 5060;

impl Settings {
    /// Fills in the defaults, and checks the values.
    ///
    /// # Errors
    /// If a value is wrong, values do not fit together, or a certificate cannot be read.
    pub fn complete(self) -> Result<Config, Error> {
        let default = Config::default();
        let zone = self.zone.unwrap_or(default.zone);
        self.name.iter().try_for_each(|name| check_name("name", name))?;
        check_name("zone", &zone)?;
        let shipped = Fallback::default();
        let for_all = SwitchDefaults {
            zone: &zone,
            password: &filled(self.switch_password).unwrap_or_else(|| SHIPPED_PASSWORD.to_owned()),
            fallback: Fallback {
                extension: self.fallback_extension.unwrap_or(shipped.extension),
                dialplan: self.fallback_dialplan.unwrap_or(shipped.dialplan),
                context: self.fallback_context.unwrap_or(shipped.context),
                seconds: self.fallback_seconds.unwrap_or(shipped.seconds),
            },
        };
        let given = self.switch.as_deref().unwrap_or_default();
        let sip_addresses = addresses(given, "switch.sip", |switch| &switch.sip)?;
        let mut phone_addresses = sip_addresses.clone();
        phone_addresses.values_mut().for_each(|address| address.set_port(PHONE_PORT));
        phone_addresses.extend(addresses(given, "switch.sip_internal", |it| &it.sip_internal)?);
        let switches = complete_switches(self.switch.unwrap_or_default(), &for_all)?;
        let seeds: Vec<_> = elements(self.seeds)
            .iter()
            .map(|seed| with_default_port(seed, default.listen.port()))
            .collect();
        seeds.iter().try_for_each(|seed| check_address("seeds", seed))?;
        self.advertise.iter().try_for_each(|address| check_address("advertise", address))?;
        let api_cors = elements(self.api_cors);
        api_cors.iter().try_for_each(|origin| check_origin(origin))?;
        let api_proxies = elements(self.api_proxies);
        let api_proxies =
            api_proxies.iter().map(|address| read_proxy(address)).collect::<Result<_, _>>()?;
        let keep = match self.keep {
            Some(names) => Kept::of_names(elements(Some(names)), &zone),
            None => Ok(default.keep),
        };
        Ok(Config {
            name: self.name,
            listen: self.listen.unwrap_or(default.listen),
            advertise: self.advertise,
            api: self.api.unwrap_or(default.api),
            api_tls: self.api_tls.read()?,
            https: self.https.unwrap_or(default.https),
            api_cors,
            api_url: filled(self.api_url).map(|url| read_api_url(&url)).transpose()?,
            api_proxies,
            metrics_key: filled(self.metrics_key).map(|key| KeyDigest::of(key.as_bytes())),
            seeds,
            zone,
            weight: self.weight.unwrap_or(default.weight),
            record_days: self.record_days.unwrap_or(default.record_days),
            keep: keep.map_err(|problem| wrong("keep", problem))?,
            streams: self.streams.map(check_streams).transpose()?,
            speech_command: self.speech_command.map(check_speech_command).transpose()?,
            switches,
            sip_addresses,
            phone_addresses,
            flows: self.flow.map(|flows| flows.0).unwrap_or_default(),
            log_format: self.log.format.unwrap_or_default(),
            log_level: filled(self.log.level).unwrap_or(default.log_level),
        })
    }
}

fn check_speech_command(words: Vec<String>) -> Result<Vec<String>, Error> {
    match words.first() {
        Some(_) if !cfg!(feature = "server") => {
            Err(wrong("speech_command", "this build renders no speech: leave that to other nodes"))
        }
        Some(program) if !fipple_cluster::net::piped::is_installed(program) => Err(wrong(
            "speech_command",
            format!("there is no program `{program}`: list the program and each argument apart"),
        )),
        _ => Ok(words),
    }
}

fn check_streams(address: SocketAddr) -> Result<SocketAddr, Error> {
    if !cfg!(feature = "server") {
        return Err(wrong("streams", "this build carries no sound: leave that to other nodes"));
    } else if !address.is_ipv4() || address.ip().is_unspecified() {
        return Err(wrong(
            "streams",
            "name the IPv4 address at which the switches reach this node",
        ));
    }
    Ok(address)
}

/// Takes an empty text for none, where it would do harm in silence: an empty level logs nothing.
fn filled(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}

/// The elements of a list. `FIPPLE_SEEDS: ${FIRST},${SECOND}` leaves an empty one if there is no
/// SECOND.
fn elements(list: Option<Vec<String>>) -> Vec<String> {
    list.unwrap_or_default().into_iter().filter(|element| !element.is_empty()).collect()
}

impl TlsSettings {
    pub(crate) fn read(&self) -> Result<Option<TlsMaterial>, Error> {
        match (&self.certificate, &self.key) {
            (None, None) => Ok(None),
            (Some(certificate), Some(key)) => Ok(Some(TlsMaterial {
                certificate_pem: text::read(certificate)?.into_bytes(),
                key_pem: text::read(key)?.into_bytes(),
            })),
            (Some(_), None) => Err(wrong("api_tls", "`key` is missing, the certificate's key")),
            (None, Some(_)) => Err(wrong("api_tls", "`certificate` is missing")),
        }
    }
}

/// The settings of a switch that has none of its own.
struct SwitchDefaults<'a> {
    zone: &'a str,
    password: &'a str,
    fallback: Fallback,
}

fn complete_switches(
    settings: Vec<SwitchSettings>,
    default: &SwitchDefaults<'_>,
) -> Result<Vec<SwitchConfig>, Error> {
    // Even without a switch: the mistake would otherwise show up when one is added.
    check_fallback("", &default.fallback)?;
    let mut switches = Vec::new();
    for switch in settings {
        check_name("switch.name", &switch.name)?;
        check_address("switch.address", &switch.address)?;
        let zone = switch.zone.unwrap_or_else(|| default.zone.to_owned());
        check_name("switch.zone", &zone)?;
        let password = filled(switch.password).unwrap_or_else(|| default.password.to_owned());
        let shared = default.fallback.clone();
        let fallback = Fallback {
            extension: switch.fallback_extension.unwrap_or(shared.extension),
            dialplan: switch.fallback_dialplan.unwrap_or(shared.dialplan),
            context: switch.fallback_context.unwrap_or(shared.context),
            seconds: switch.fallback_seconds.unwrap_or(shared.seconds),
        };
        check_fallback("switch.", &fallback)?;
        let SwitchSettings { name, address, fence, .. } = switch;
        switches.push(SwitchConfig { name, zone, address, password, fence, fallback });
    }
    Ok(switches)
}

/// The SIP addresses in one setting, by the names of their switches.
fn addresses(
    switches: &[SwitchSettings],
    key: &str,
    setting: fn(&SwitchSettings) -> &Option<String>,
) -> Result<BTreeMap<String, SocketAddr>, Error> {
    let with_address =
        switches.iter().filter_map(|switch| Some((&switch.name, setting(switch).as_ref()?)));
    let parse = |(name, text): (&String, &String)| {
        let rule = "write an IP address and a port, such as 192.0.2.10:5080";
        Ok((name.clone(), text.parse().map_err(|_| wrong(key, rule))?))
    };
    with_address.map(parse).collect()
}

fn check_fallback(prefix: &str, fallback: &Fallback) -> Result<(), Error> {
    fallback.check().map_err(|(key, problem)| wrong(&format!("{prefix}{key}"), problem))
}

/// Names appear in REST paths, in tables and in keys on switches.
fn check_name(key: &str, name: &str) -> Result<(), Error> {
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if (1..=NAME_MAX_BYTES).contains(&name.len()) && name.bytes().all(is_valid) {
        return Ok(());
    }
    let rule = format!("use 1 to {NAME_MAX_BYTES} letters, digits, '-', '_' and '.'");
    Err(wrong(key, format!("{name:?} is not a valid name: {rule}")))
}

fn check_address(key: &str, address: &str) -> Result<(), Error> {
    match is_address(address) {
        true => Ok(()),
        false => Err(wrong(
            key,
            format!(
                "{address:?} is not an address: write it as HOST:PORT, such as 192.0.2.1:7400, \
                 node.example:7400 or [2001:db8::1]:7400"
            ),
        )),
    }
}

/// Browsers send an origin without a path, and fipple compares it letter by letter.
fn check_origin(origin: &str) -> Result<(), Error> {
    let host = origin.strip_prefix("https://").or_else(|| origin.strip_prefix("http://"));
    let is_host =
        |host: &str| !host.is_empty() && !host.contains(|c: char| c == '/' || c.is_whitespace());
    if origin == "*" || host.is_some_and(is_host) {
        return Ok(());
    }
    let rule = "write https://HOST without a slash at the end, or * for all origins";
    Err(wrong("api_cors", format!("{origin:?} is not an origin: {rule}")))
}

fn read_api_url(url: &str) -> Result<String, Error> {
    let is_url = fipple_callflow::is_url(url) && !url.contains([' ', '?', '#']);
    let why = || wrong("api_url", format!("{url:?} is not a URL such as https://pbx.example"));
    is_url.then(|| url.trim_end_matches('/').to_owned()).ok_or_else(why)
}

fn read_proxy(address: &str) -> Result<IpAddr, Error> {
    address.parse().map(|address: IpAddr| address.to_canonical()).map_err(|_| {
        let rule = "write the address that the proxy's requests come from, such as 10.0.0.5";
        wrong("api_proxies", format!("{address:?} is not an IP address: {rule}"))
    })
}

fn wrong(setting: &str, problem: impl Into<String>) -> Error {
    Error::Configuration { origin: setting.to_owned(), detail: problem.into() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::LogFormat;

    fn load(text: &str) -> Result<Config, Error> {
        Settings::parse(text, "fipple.toml").and_then(Settings::complete)
    }

    #[test]
    fn a_switch_takes_from_the_node_what_it_does_not_set() {
        let config = load(
            r#"
            name = "west-1"
            zone = "west"
            keep = ["zone"]
            fallback_context = "public"
            log = { format = "json", level = "debug" }

            [[switch]]
            name = "a"
            address = "10.0.0.9:8021"
            password = "secret"

            [[switch]]
            name = "b"
            address = "[2001:db8::1]:8021"
            zone = "east"
            fallback_extension = "*98"
            fallback_seconds = 90
            "#,
        );
        let config = config.unwrap();
        assert_eq!(config.name.as_deref(), Some("west-1"));
        assert_eq!(config.keep, Kept::Zone("west".into()));
        assert_eq!((config.log_format, config.log_level.as_str()), (LogFormat::Json, "debug"));
        let [a, b] = &config.switches[..] else { panic!("two switches") };
        assert_eq!((a.zone.as_str(), a.password.as_str()), ("west", "secret"));
        assert_eq!((b.zone.as_str(), b.password.as_str()), ("east", SHIPPED_PASSWORD));
        assert_eq!(a.fallback, Fallback { context: "public".into(), ..Fallback::default() });
        assert_eq!((b.fallback.extension.as_str(), b.fallback.seconds), ("*98", 90));
        assert_eq!(b.fallback.context, "public");
    }

    #[test]
    fn a_wrong_value_is_refused_by_the_name_of_its_setting() {
        let switch = |settings: &str| format!("[[switch]]\nname = \"a\"\n{settings}");
        for (text, setting) in [
            ("keep = [\"zone\", \"account.1\"]".to_owned(), "keep"),
            ("name = \"a b\"".to_owned(), "name"),
            ("zone = \"\"".to_owned(), "zone"),
            (switch("address = \"h\""), "switch.address"),
            (switch("address = \"::1:8021\""), "switch.address"),
            (switch("address = \"h:1\"\nsip = \"pbx.example\""), "switch.sip"),
            (switch("address = \"h:1\"\nfallback_context = \"a b\""), "switch.fallback_context"),
            (switch("address = \"h:1\"\nfallback_seconds = 5"), "switch.fallback_seconds"),
            ("[[switch]]\nname = \"a/b\"\naddress = \"h:1\"".to_owned(), "switch.name"),
            ("fallback_extension = \"a;b\"".to_owned(), "fallback_extension"),
            ("seeds = [\"10.0.0.1:\"]".to_owned(), "seeds"),
            ("seeds = [\"h:0\"]".to_owned(), "seeds"),
            ("seeds = [\"h h:1\"]".to_owned(), "seeds"),
            ("advertise = \"h:\"".to_owned(), "advertise"),
            ("api_cors = [\"https://panel.example/\"]".to_owned(), "api_cors"),
            ("api_proxies = [\"proxy.example\"]".to_owned(), "api_proxies"),
            ("api_tls = { certificate = \"x\" }".to_owned(), "api_tls"),
        ] {
            let said = load(&text).unwrap_err().to_string();
            assert!(said.starts_with(&format!("{setting}: ")), "{text}: {said}");
        }
    }

    #[test]
    fn a_seed_needs_no_port() {
        let seeds = load(r#"seeds = ["h", "::1", "[::1]", "[::1]:1"]"#).unwrap().seeds;
        assert_eq!(seeds, ["h:7400", "[::1]:7400", "[::1]:7400", "[::1]:1"]);
    }

    #[test]
    fn an_empty_secret_or_level_counts_as_not_set() {
        let text = r#"
            metrics_key = ""
            switch_password = ""
            seeds = ["h:1", ""]
            log.level = ""
            switch = { name = "a", address = "h:1", password = "" }
            "#;
        let config = load(text).unwrap();
        assert_eq!((config.metrics_key, config.log_level.as_str()), (None, "info"));
        assert_eq!(config.switches[0].password, SHIPPED_PASSWORD);
        assert_eq!(config.seeds, ["h:1"]);
    }
}
