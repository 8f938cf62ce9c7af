//! The gateways of accounts' trunks, from the files that `fipple_carriers.lua` writes. Only a
//! switch with [`Config::pstn`](crate::Config::pstn) runs them, and their carriers are always up.

use std::collections::BTreeMap;

use roxmltree::{Document, Node};

use crate::switch::Switch;

/// The running gateways, by name.
pub(crate) type Gateways = BTreeMap<String, Gateway>;

/// A gateway's parameters and variables, whose names never collide.
#[derive(Debug)]
pub(crate) struct Gateway(BTreeMap<String, String>);

impl Gateway {
    fn read(gateway: Node<'_, '_>) -> Option<(String, Self)> {
        let settings = gateway.descendants().filter_map(|it| {
            Some((it.attribute("name")?.to_owned(), it.attribute("value")?.to_owned()))
        });
        Some((gateway.attribute("name")?.to_owned(), Self(settings.collect())))
    }

    fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// The elements of `sofia xmlstatus gateway` that nodes and scripts read.
    fn status(&self, name: &str) -> String {
        let state = if self.get("register") == "true" { "REGED" } else { "NOREG" };
        let password = if self.get("password").is_empty() { "no" } else { "yes" };
        format!(
            "<gateway><name>{name}</name><profile>external</profile><username>{}</username>\
             <password>{password}</password><proxy>sip:{}</proxy><state>{state}</state>\
             <status>UP</status></gateway>\n",
            self.get("username"),
            self.get("proxy"),
        )
    }
}

impl Switch {
    /// Starts the gateways in the files that do not run yet: all, or the one with this name.
    pub(crate) fn start_gateways(&mut self, wanted: Option<&str>) {
        if self.config.pstn.is_none() {
            return;
        }
        let files = self.disk.files(self.config.global("storage_dir"), "fipple_gateways.");
        let files = files.filter(|(name, _)| name.ends_with(".xml") && !name.contains(".ties."));
        for xml in files.filter_map(|(_, text)| Document::parse(text).ok()) {
            let all = xml.root_element().children().filter_map(Gateway::read);
            for (name, gateway) in all.filter(|(name, _)| wanted.is_none_or(|it| it == name)) {
                self.gateways.entry(name).or_insert(gateway);
            }
        }
    }

    /// The reply to a `sofia` command; `None` unless it is about these gateways.
    pub(crate) fn api_gateways(&mut self, words: &[&str]) -> Option<String> {
        self.config.pstn.as_ref()?;
        match *words {
            ["xmlstatus", "gateway"] => {
                let all = self.gateways.iter().map(|(name, gateway)| gateway.status(name));
                return Some(format!("<gateways>\n{}</gateways>\n", String::from_iter(all)));
            }
            ["xmlstatus", "gateway", name] => {
                let status = self.gateways.get(name).map(|gateway| gateway.status(name));
                return Some(status.unwrap_or_else(|| "Invalid Gateway!\n".into()));
            }
            ["profile", "external", "gwlist", state] => {
                let names = self.gateways.keys().filter(|_| state == "up");
                return Some(names.map(|name| format!("{name} ")).collect());
            }
            ["profile", "external", "startgw", name] => self.start_gateways(Some(name)),
            ["profile", "external", "killgw", name] => drop(self.gateways.remove(name)?),
            _ => return None,
        }
        Some("+OK\n".into())
    }

    /// `sofia_gateway_data <gateway> ivar <variable>`
    pub(crate) fn api_gateway_data(&self, argument: &str) -> String {
        let words: Vec<_> = argument.split_ascii_whitespace().collect();
        let [name, _, variable] = words[..] else { return "-ERR Parameter missing\n".into() };
        let gateway = self.gateways.get(name);
        gateway.map_or("-ERR Invalid gateway\n", |gateway| gateway.get(variable)).to_owned()
    }
}
