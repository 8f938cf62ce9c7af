//! How values are written in flags, in variables and in the file.

use std::convert::Infallible;
use std::net::SocketAddr;

use clap::{Arg, Command};
use fipple_control::switch::Fence;

use super::parse::in_plain_english;
use super::{FlowList, Settings, SwitchSettings};

/// Makes an empty variable count as not set. `FIPPLE_ZONE: ${ZONE}` in a compose file sets one if
/// there is no ZONE.
///
/// It belongs into `Command::defer`: the command then still lists the names of all variables.
pub(crate) fn ignore_empty_variables(command: Command) -> Command {
    let is_empty =
        |arg: &Arg| arg.get_env().and_then(std::env::var_os).is_some_and(|value| value.is_empty());
    command.mut_args(|arg| if is_empty(&arg) { arg.env(None::<&str>) } else { arg })
}

/// Takes off spaces and quotes around a value. `docker --env-file` passes them on as they are.
fn bare(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || c == '"' || c == '\'')
}

pub(super) fn plain(text: &str) -> Result<String, Infallible> {
    Ok(bare(text).to_owned())
}

/// A password can contain anything but the line end that `$(cat FILE)` or an editor adds.
pub(super) fn secret(text: &str) -> Result<String, Infallible> {
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

/// An address to listen on.
pub(super) fn address(text: &str) -> Result<SocketAddr, String> {
    let text = bare(text);
    let port = text.strip_prefix("localhost:");
    port.map_or_else(|| text.to_owned(), |port| format!("127.0.0.1:{port}")).parse().map_err(|_| {
        "write it as ADDRESS:PORT, such as 127.0.0.1:8001. The only name that works here is \
         localhost"
            .to_owned()
    })
}

pub(super) fn positive(text: &str) -> Result<u16, String> {
    let number = bare(text).parse().ok().filter(|number| *number > 0);
    number.ok_or_else(|| format!("use a whole number from 1 to {}", u16::MAX))
}

pub(super) fn seconds(text: &str) -> Result<u64, String> {
    bare(text).parse().map_err(|_| "use a whole number of seconds, such as 60".to_owned())
}

pub(super) fn fence(text: &str) -> Result<Fence, String> {
    let fences = [Fence::Strict, Fence::Snippet, Fence::None];
    let fence = fences.into_iter().find(|fence| fence.word() == bare(text));
    fence.ok_or_else(|| "use strict, snippet or none".to_owned())
}

pub(super) fn switch(text: &str) -> Result<SwitchSettings, String> {
    let (name, address) = bare(text).split_once('=').ok_or("write it as NAME=HOST:PORT")?;
    let (name, address) = (bare(name).to_owned(), bare(address).to_owned());
    Ok(SwitchSettings { name, address, ..SwitchSettings::default() })
}

pub(super) fn flows(text: &str) -> Result<FlowList, String> {
    toml::from_str::<Settings>(&format!("flow = {}", bare(text)))
        .map(|settings| settings.flow.unwrap_or_default())
        .map_err(|error| in_plain_english(error.message()))
}

/// The same values in the file. A number may be in quotes there, and a list with one element may be
/// just that element.
pub(super) mod file {
    use std::fmt;
    use std::marker::PhantomData;

    use fipple_protocol::call::Flow;
    use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
    use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
    use toml::Value;

    use super::{Fence, FlowList, SocketAddr, SwitchSettings, bare};

    pub(crate) fn address<'de, D: Deserializer<'de>>(
        file: D,
    ) -> Result<Option<SocketAddr>, D::Error> {
        read(file, super::address)
    }

    pub(crate) fn positive<'de, D: Deserializer<'de>>(file: D) -> Result<Option<u16>, D::Error> {
        read(file, super::positive)
    }

    pub(crate) fn seconds<'de, D: Deserializer<'de>>(file: D) -> Result<Option<u64>, D::Error> {
        read(file, super::seconds)
    }

    pub(crate) fn fence<'de, D: Deserializer<'de>>(file: D) -> Result<Option<Fence>, D::Error> {
        read(file, super::fence)
    }

    fn read<'de, D: Deserializer<'de>, T>(
        file: D,
        parse: fn(&str) -> Result<T, String>,
    ) -> Result<Option<T>, D::Error> {
        let text = match Value::deserialize(file)? {
            Value::String(text) => text,
            other => other.to_string(),
        };
        parse(&text).map(Some).map_err(D::Error::custom)
    }

    pub(crate) fn list<'de, D: Deserializer<'de>>(
        file: D,
    ) -> Result<Option<Vec<String>>, D::Error> {
        let text = |element| match element {
            Value::String(text) => Ok(text),
            _ => Err(D::Error::custom("write it as a list of texts: [\"...\", \"...\"]")),
        };
        match Value::deserialize(file)? {
            Value::Array(elements) => elements.into_iter().map(text).collect::<Result<_, _>>(),
            // As in a variable.
            one => text(one).map(|one| one.split(',').map(|one| bare(one).to_owned()).collect()),
        }
        .map(Some)
    }

    pub(crate) fn switches<'de, D>(file: D) -> Result<Option<Vec<SwitchSettings>>, D::Error>
    where
        D: Deserializer<'de>,
    {
        tables(file, "a table for each switch: write [[switch]], and its settings below it")
    }

    pub(crate) fn flows<'de, D: Deserializer<'de>>(file: D) -> Result<Option<FlowList>, D::Error> {
        let flows: Option<Vec<Flow>> =
            tables(file, "a table for each flow: write [[flow]], and its name and steps below it")?;
        Ok(flows.map(FlowList))
    }

    /// Reads tables `[[switch]]`, or a single `[switch]`.
    fn tables<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
        file: D,
        expected: &'static str,
    ) -> Result<Option<Vec<T>>, D::Error> {
        file.deserialize_any(Tables { expected, of: PhantomData }).map(Some)
    }

    struct Tables<T> {
        expected: &'static str,
        of: PhantomData<T>,
    }

    impl<'de, T: Deserialize<'de>> Visitor<'de> for Tables<T> {
        type Value = Vec<T>;

        fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
            formatter.write_str(self.expected)
        }

        fn visit_seq<A: SeqAccess<'de>>(self, tables: A) -> Result<Vec<T>, A::Error> {
            Vec::deserialize(SeqAccessDeserializer::new(tables))
        }

        fn visit_map<A: MapAccess<'de>>(self, table: A) -> Result<Vec<T>, A::Error> {
            T::deserialize(MapAccessDeserializer::new(table)).map(|table| vec![table])
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn localhost_is_the_only_name_to_listen_on() {
        let loopback = Ok(SocketAddr::from(([127, 0, 0, 1], 8001)));
        for text in ["127.0.0.1:8001", "localhost:8001", " \"localhost:8001\"\n"] {
            assert_eq!(address(text), loopback, "{text}");
        }
        assert!(address("[::]:7400").is_ok());
        for text in ["7401", ":7401", "localhost", "node.example:7400", "localhost:x", ""] {
            let error = address(text).unwrap_err();
            assert!(error.starts_with("write it as ADDRESS:PORT, such as"), "{text}: {error}");
        }
    }

    #[test]
    fn numbers_name_their_range() {
        assert_eq!((positive("7"), seconds("60")), (Ok(7), Ok(60)));
        for text in ["-1", "0", "70000", "1.5", "many", ""] {
            assert!(positive(text).unwrap_err().contains("from 1 to 65535"), "{text}");
        }
        for text in ["-1", "60s", ""] {
            assert!(seconds(text).unwrap_err().contains("seconds"), "{text}");
        }
    }

    #[test]
    fn quotes_and_spaces_around_a_value_are_no_part_of_it() {
        assert_eq!(plain(" \"west\"\r").as_deref(), Ok("west"));
        assert_eq!(secret("\" a secret '\r\n").as_deref(), Ok("\" a secret '"));
        let Ok(fs1) = switch("'fs1=10.0.0.9:8021'") else { panic!("a switch") };
        assert_eq!((fs1.name.as_str(), fs1.address.as_str()), ("fs1", "10.0.0.9:8021"));
    }

    #[test]
    fn a_flow_in_a_flag_is_checked() {
        let valid = flows("[{ name = \"a\", steps = [{ do = \"answer\" }] }]").unwrap();
        assert_eq!(valid.0[0].steps.len(), 1);
        let error =
            flows("[{ name = \"a\", steps = [{ do = \"hangup\", cause = \"X\" }] }]").unwrap_err();
        assert!(error.contains("step 1") && error.contains("`cause`"), "{error}");
    }
}
