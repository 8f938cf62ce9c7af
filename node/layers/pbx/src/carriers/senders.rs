//! The trunks through which an inbound call may have come.

use std::net::IpAddr;

use fipple_base::Error;
use fipple_callflow::gateway_name;
use fipple_model::{Gateway, Trunk};

use super::book::read;
use super::gateway::networks;
use super::{Carriers, Server};
use crate::emergency_numbers::country;

/// What ties a call to a trunk, strongest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Proof {
    /// The call repeats the gateway's registered Contact.
    Contact,
    /// An operator has approved its source address.
    Approval,
    /// Its source is the gateway's server. Any tenant can name any server.
    Server,
}

/// A trunk's settings for inbound calls.
#[derive(Clone, Debug)]
pub(crate) struct Sender {
    pub(crate) proof: Proof,
    pub(crate) account: String,
    /// The account's country.
    pub(crate) home: String,
    /// The trunk's ID.
    pub(crate) trunk: String,
    weight: u64,
    logins: Vec<String>,
    pub(crate) did_source: Option<String>,
    pub(crate) default_destination: Option<String>,
    format: String,
    country: String,
    pub(crate) requires_srtp: bool,
    pub(crate) allowed_headers: Option<String>,
}

impl Sender {
    /// `gateways` are those of the trunk that may have received the call.
    fn new(
        proof: Proof,
        (account, home): (&str, &str),
        trunk: Trunk<'_>,
        gateways: &[Gateway<'_>],
    ) -> Self {
        let format = gateways.first().map(|it| it.caller_id_format().unwrap_or(it.number_format()));
        Self {
            proof,
            account: account.to_owned(),
            home: home.to_owned(),
            trunk: trunk.id.to_owned(),
            weight: trunk.weight().unwrap_or(Trunk::USUAL_WEIGHT),
            logins: gateways.iter().filter_map(|it| Some(it.username()?.trim().into())).collect(),
            did_source: trunk.did_source().map(str::to_owned),
            default_destination: trunk.default_destination().map(str::to_owned),
            format: format.unwrap_or_default().to_owned(),
            country: trunk.country().unwrap_or(home).to_owned(),
            requires_srtp: gateways.iter().all(|it| it.requires_srtp()),
            allowed_headers: fipple_callflow::allowed_headers(trunk),
        }
    }

    pub(crate) fn has_login(&self, user: &str) -> bool {
        self.logins.iter().any(|login| login == user)
    }

    /// Whether the number that the switch has read is the first choice for the DID.
    pub(crate) fn prefers(&self, dialed: &str) -> bool {
        self.did_source.is_none() && !self.has_login(dialed)
    }

    pub(crate) fn caller_in_e164(&self, number: &str) -> Option<String> {
        fipple_callflow::number::caller_in_e164(number, &self.format, &self.country)
    }
}

/// Whether a gateway takes calls from one of these servers.
fn is_at(gateway: Gateway<'_>, servers: &[String]) -> bool {
    !servers.is_empty()
        && Server::next_hop(gateway).is_some_and(|hop| {
            servers.contains(&hop.to_string())
                && (gateway.registers() || hop.is_trusted_by(gateway.trunk))
        })
}

impl Carriers {
    /// The accounts' trunks for a `carrier` as the switch names it: a gateway or an address.
    /// `servers` are those that have this address. The trunks are in the order for outbound calls.
    pub(crate) async fn senders(
        &self,
        carrier: &str,
        servers: &[String],
    ) -> Result<Vec<Sender>, Error> {
        let Ok(address) = carrier.parse::<IpAddr>() else {
            return Ok(Vec::from_iter(self.sender_with_gateway(carrier).await?));
        };
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        let all = book.carriers().filter_map(|((account, id), fields)| {
            let trunk = Some(Trunk::new(id, fields?)).filter(|it| it.is_enabled())?;
            let is_approved = networks(trunk.fields).any(|network| network.contains(address));
            let enabled = trunk.gateways().filter(|it| it.is_enabled());
            let gateways: Vec<_> =
                enabled.filter(|it| is_approved || is_at(*it, servers)).collect();
            (is_approved || !gateways.is_empty()).then(|| {
                let proof = if is_approved { Proof::Approval } else { Proof::Server };
                let home = book.accounts.get(account).map_or("", |it| &it.country);
                Sender::new(proof, (account, home), trunk, &gateways)
            })
        });
        let mut all: Vec<_> = all.collect();
        all.sort_by_key(|sender| sender.weight);
        Ok(all)
    }

    /// None if the gateway is the operator's: those of accounts begin with the account's ID.
    async fn sender_with_gateway(&self, name: &str) -> Result<Option<Sender>, Error> {
        let Some((account, rest)) = name.split_once('-') else { return Ok(None) };
        let Some(owner) = read(&self.documents, account, account).await? else { return Ok(None) };
        let id = rest.rsplit_once('-').map_or(rest, |(id, _)| id);
        let fields = read(&self.documents, account, id).await?.unwrap_or_default();
        let trunk = Trunk::new(id, &fields);
        let own = trunk.gateways().find(|it| gateway_name(account, id, it.index) == name);
        Ok(Some(Sender::new(Proof::Contact, (account, &country(&owner)), trunk, own.as_slice())))
    }

    /// The nearest account with a trunk: this one, or one above it.
    pub(crate) async fn provider_of(&self, account: &str) -> Result<Option<String>, Error> {
        let mut book = self.book.lock().await;
        book.refresh(&self.documents).await?;
        let above = book.accounts.get(account).into_iter().flat_map(|it| it.ancestors.iter().rev());
        let mut levels = std::iter::once(account).chain(above.map(String::as_str));
        Ok(levels.find(|level| book.gateways(level).next().is_some()).map(str::to_owned))
    }
}
