//! Calls as the console and spreadsheets show them, whether they are up or have ended.

use std::collections::{BTreeMap, BTreeSet};

use fipple_pbx::history::{self, Outcome, Owners, Tally, UserOutcome, assemble, user_of};
use fipple_pbx::records::Record;
use fipple_protocol::peer::ChannelInfo;
use fipple_rates::Money;
use serde::Serialize;

#[cfg(test)]
const OUTCOMES: [Option<&str>; 8] = [
    Some("answered"),
    Some("self_service"),
    Some("voicemail"),
    Some("callback"),
    Some("blocked"),
    Some("abandoned"),
    Some("failed"),
    None,
];
#[cfg(test)]
const RESULTS: [Option<&str>; 7] = [
    Some("answered"),
    Some("answered_elsewhere"),
    Some("missed"),
    Some("not_answered"),
    Some("callback"),
    Some("blocked"),
    None,
];
#[cfg(test)]
const DISPOSITIONS: [Option<&str>; 6] =
    [Some("answered"), Some("busy"), Some("no_answer"), Some("canceled"), Some("failed"), None];
#[cfg(test)]
const SOUNDS: [Option<&str>; 7] = [
    Some("clear"),
    Some("some_gaps"),
    Some("hard_to_understand"),
    Some("no_audio"),
    Some("one_way"),
    Some("interrupted"),
    None,
];
#[cfg(test)]
const VERSTATS: [Option<&str>; 4] =
    [Some("TN-Validation-Passed"), Some("TN-Validation-Failed"), Some("No-TN-Validation"), None];

/// One party of a call.
#[derive(Clone, Debug, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub struct Leg {
    pub id: String,
    pub name: String,
    pub number: String,
    pub device_id: String,
    pub user_id: String,
    pub(super) started_at_ms: u64,
    pub answered_at_ms: Option<u64>,
    pub ended_at_ms: Option<u64>,
    /// Whether it was connected with another party. A cell phone's voicemail only answers.
    pub(super) has_talked: bool,
    /// As in its CDR. Null while it is up.
    #[cfg_attr(test, schemars(extend("enum" = DISPOSITIONS)))]
    pub(super) disposition: Option<String>,
    /// How this party sounded to the others.
    #[cfg_attr(test, schemars(extend("enum" = SOUNDS)))]
    pub(super) sound: Option<&'static str>,
    /// Whether the switch dropped it for lack of an ACK.
    pub(super) ack_timeout: bool,
    /// The carrier's STIR/SHAKEN result for an outside caller.
    #[cfg_attr(test, schemars(extend("enum" = VERSTATS)))]
    pub(super) verstat: Option<String>,
    /// The attestation that came with it.
    #[cfg_attr(test, schemars(extend("enum" = ["A", "B", "C", null])))]
    pub(super) attestation: Option<String>,
    /// What the switch runs on a leg that is up.
    pub(super) application: Option<String>,
    /// Whether `user_id` is who used the phone at that time, and not its present owner.
    #[serde(skip)]
    pub(super) has_facts: bool,
    /// Whether `name` and `number` are those that its phone had at that time.
    #[serde(skip)]
    pub(super) has_names: bool,
}

/// A call, with the names of its parties.
#[derive(Debug, Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Call {
    pub(super) id: String,
    /// The other values of `call` in its records and recordings, such as a consultation's.
    #[cfg_attr(test, schemars(with = "Vec<String>"))]
    pub(super) aliases: BTreeSet<String>,
    /// The number that the caller has dialed.
    pub(super) dialled: String,
    /// The name of the callflow that had that number.
    pub(super) dialled_name: String,
    /// Whether its CDRs have that name.
    #[serde(skip)]
    pub(super) has_names: bool,
    /// Null while it is up.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("enum" = OUTCOMES)))]
    pub(super) outcome: Option<Outcome>,
    /// How it counts in this list: for the office, or for the list's user. Null while it is up.
    #[cfg_attr(test, schemars(with = "Option<String>", extend("enum" = RESULTS)))]
    pub(super) result: Option<Tally>,
    /// What it was for each user, by ID: `placed`, `answered`, `forwarded`, `answered_elsewhere`,
    /// `missed` or `callback`.
    #[cfg_attr(test, schemars(with = "BTreeMap<String, String>"))]
    pub(super) user_outcomes: BTreeMap<String, UserOutcome>,
    pub(super) is_missed: bool,
    /// The IDs of the users who have missed it.
    pub(super) missed_by: Vec<String>,
    /// Whether legs have no record yet.
    pub(super) is_partial: bool,
    /// How long people talked, or in a user's list, how long that user did.
    pub(super) talk_ms: u64,
    /// What its legs to carriers cost the account, and in which currency.
    #[serde(skip)]
    pub(super) price: Option<(Money, String)>,
    /// The caller first, then the others in the order in which they were called. For an
    /// application's call, the caller is its caller ID.
    pub legs: Vec<Leg>,
}

impl Leg {
    fn of(record: &Record, call: &history::Call, owners: &Owners) -> Self {
        let kept = record.names().and_then(|names| names.party.as_ref());
        let name = kept.map_or(record.party().0, |party| &party.name);
        let number = kept.map_or(record.party_number(), |party| &party.number);
        let facts = record.facts.clone().unwrap_or_default();
        let leg = Self {
            id: record.uuid.clone(),
            name: name.to_owned(),
            number: number.to_owned(),
            device_id: record.device.clone(),
            user_id: user_of(record, owners).unwrap_or_default().to_owned(),
            started_at_ms: record.created_at_ms,
            answered_at_ms: record.answered_at_ms,
            ended_at_ms: Some(record.ended_at_ms),
            has_talked: call.has_talked(record),
            disposition: Some(record.disposition.clone()).filter(|it| !it.is_empty()),
            sound: record.sound(),
            ack_timeout: record.ack_timeout,
            verstat: Some(facts.verstat).filter(|it| !it.is_empty()),
            attestation: Some(facts.attestation).filter(|it| !it.is_empty()),
            application: None,
            has_facts: record.facts.is_some(),
            has_names: kept.is_some(),
        };
        if call.application().is_none_or(|it| it.uuid != record.uuid) {
            return leg;
        }
        // The outbound policy may have replaced the caller ID that the application asked for.
        let shown = call.parties().get(1).copied().unwrap_or(record);
        let (name, number) = (shown.caller_id_name.clone(), shown.caller_id_number.clone());
        Self { name, number, device_id: String::new(), ..leg }
    }
}

impl Call {
    /// False if it has ended without this user, who may have got its number later.
    pub(super) fn may_be_for(&self, user: &str) -> bool {
        self.outcome.is_none()
            || self.user_outcomes.contains_key(user)
            || self.legs.iter().any(|leg| leg.user_id == user)
    }

    /// As the list of `user`, or else the office's, has it. None if a queue or a quick call has
    /// only rung a phone, and nobody answered.
    pub(super) fn of(call: &history::Call, user: Option<&str>, owners: &Owners) -> Option<Self> {
        let first = call.first();
        if first.is_outbound() && first.answered_at_ms.is_none() && call.application().is_none() {
            return None;
        }
        let parties = call.parties().into_iter().enumerate();
        // Whoever consults already has a leg in the call.
        let parties = parties.filter(|(index, leg)| *index == 0 || !call.is_consultation(leg));
        let priced = call.legs.iter().filter_map(|leg| Some((leg.price?, leg.currency.clone())));
        let aliases = call.legs.iter().map(|leg| leg.call.clone()).filter(|id| id != call.id());
        let outcomes = call.user_outcomes(owners).into_iter();
        Some(Self {
            id: call.id().to_owned(),
            aliases: aliases.collect(),
            dialled: call.dialed().to_owned(),
            dialled_name: call.dialed_name().unwrap_or_default().to_owned(),
            has_names: call.dialed_name().is_some(),
            outcome: Some(call.outcome()),
            result: Some(call.tally(user, owners)),
            user_outcomes: outcomes.map(|(user, outcome)| (user.to_owned(), outcome)).collect(),
            is_missed: call.is_missed(),
            missed_by: call.missed_by(owners).into_iter().map(str::to_owned).collect(),
            is_partial: !call.missing.is_empty(),
            talk_ms: user.map_or_else(|| call.talk_ms(), |it| call.talk_ms_of_user(it, owners)),
            price: priced.reduce(|(sum, currency), (more, _)| (sum + more, currency)),
            legs: parties.map(|(_, leg)| Leg::of(leg, call, owners)).collect(),
        })
    }
}

/// Leaves out the two legs that carry a call to its home switch, and joins what they connect.
fn without_links(channels: &[ChannelInfo]) -> Vec<ChannelInfo> {
    // See `fipple_home.lua`.
    let label = |leg: &'_ ChannelInfo| {
        Some(leg.destination_number.split_once("fipple~home")?.1.split('@').next()?.to_owned())
    };
    let (links, mut rest): (Vec<_>, Vec<_>) =
        channels.iter().cloned().partition(|leg| label(leg).is_some());
    let (sent, hosted): (Vec<_>, Vec<_>) = links.iter().partition(|it| it.direction == "outbound");
    for near in sent {
        let far = hosted.iter().find(|far| label(far) == label(near));
        for leg in &mut rest {
            if leg.bridged_to.as_ref() == Some(&near.uuid) {
                leg.bridged_to = far.and_then(|far| far.bridged_to.clone());
                leg.application = far.and_then(|far| far.application.clone());
            } else if far.is_some_and(|far| leg.bridged_to.as_ref() == Some(&far.uuid)) {
                leg.bridged_to.clone_from(&near.bridged_to);
            }
            if far.is_some_and(|far| leg.call == far.uuid) {
                leg.call.clone_from(&near.call);
            }
        }
    }
    rest
}

/// The calls of channels that are up, the latest first.
pub(super) fn live_calls(channels: &[ChannelInfo], now_ms: u64) -> Vec<Call> {
    let channels = without_links(channels);
    let by_uuid: BTreeMap<_, _> = channels.iter().map(|it| (&it.uuid, it)).collect();
    let legs = channels.iter().map(|channel| Record::of_channel(channel, now_ms));
    let calls = assemble(legs.collect());
    let calls = calls.iter().filter(|call| call.has_caller());
    let live = |Call { id, dialled, mut legs, .. }| {
        for leg in &mut legs {
            leg.ended_at_ms = None;
            leg.application = by_uuid.get(&leg.id).and_then(|it| it.application.clone());
        }
        Call { id, dialled, legs, ..Call::default() }
    };
    calls.filter_map(|call| Call::of(call, None, &Owners::new())).map(live).collect()
}

#[cfg(test)]
fipple_schemas::generate!("calls_with_names", writes: [Call]);
