//! What an emulated switch is and how its surroundings behave.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::cause::Cause;
use crate::dialplan::{Dialplan, matches_pattern};
use crate::disorder::Disorder;
use crate::far_end::Step;
use crate::sofia_profile::SofiaProfile;
use crate::xml_curl::Binding;
use crate::xml_dialplan::XmlDialplan;

/// Events queued for one listener, and likewise log lines (FreeSWITCH's MAX_QUEUE_LEN). A listener
/// that falls further behind freezes the switch (`tests/fixtures/freeswitch/README.md`, "A slow
/// reader freezes the switch").
pub const LISTENER_QUEUE_MAX: usize = 100_000;

/// Events waiting for dispatch to the listeners' queues (FreeSWITCH's SWITCH_CORE_QUEUE_LEN).
/// Beyond this, a thread that fires an event blocks.
pub const DISPATCH_QUEUE_MAX: usize = 100_000;

/// Bytes of one connection that its carrier holds and has not written. A socket has buffers of its
/// own behind it: enough to keep it busy, and little enough that a slow reader is noticed.
pub const UNWRITTEN_MAX_BYTES: usize = 256 << 10;

/// Concurrent sessions where the configuration does not say, as the lab's FreeSWITCH was
/// configured.
pub const SESSIONS_MAX: usize = 4_000;

/// Everything about a switch that is fixed when it starts.
#[derive(Debug, Clone)]
pub struct Config {
    /// What `auth` must say.
    pub password: String,
    /// Who may say `userauth`: the users of the directory.
    pub users: Vec<User>,
    /// `FreeSWITCH-Hostname`.
    pub hostname: String,
    /// `FreeSWITCH-Switchname`.
    pub switch_name: String,
    /// The wall clock when the switch's time is zero, in microseconds since 1970.
    pub wall_clock_at_start_micros: u64,
    /// What incoming and transferred calls run.
    pub dialplan: Dialplan,
    /// How dialled destinations behave; the first rule that fits decides, [`Answer::Answers`] after
    /// [`Config::default_answer`] if none does.
    pub destinations: Vec<Destination>,
    /// How a destination behaves for which there is no rule.
    pub default_answer: Answer,
    /// What dialled phones do from the beginning, by the patterns of their numbers or addresses:
    /// those that were set last count first, and before `destinations` and `scripts`.
    pub habits: Vec<(String, Vec<Step>)>,
    /// What parties behind the gateways of trunks do, unless they have habits: see
    /// [`Config::with_trunks`]. With `None`, those gateways never start, though calls pass them.
    pub pstn: Option<Vec<Step>>,
    /// With `pstn`, the gateways that the operator has written: each name with its server.
    pub own_gateways: Vec<(String, String)>,
    /// What dialled phones say they are, by the patterns of their destinations; the others are bare
    /// testers.
    pub user_agents: Vec<(String, String)>,
    /// What dialled destinations do after they have answered or failed to; the first that fits.
    pub scripts: Vec<CalleeScript>,
    /// The users of the directory. With none, every user can be dialled and may register; else
    /// `user/...` reaches only those who have registered.
    pub directory: Vec<DirectoryUser>,
    /// The nodes that mod_xml_curl asks about users, in this order. With any, `user/...` reaches
    /// only phones that they know.
    pub bindings: Vec<Binding>,
    /// The settings of sofia's profile for phones.
    pub internal_profile: SofiaProfile,
    /// The settings of sofia's profile for carriers.
    pub external_profile: SofiaProfile,
    /// Whether it has mod_json_cdr, which writes a file for each leg that ends.
    pub mod_json_cdr: bool,
    /// How long a dialled destination may ring if `originate_timeout` does not say it (FreeSWITCH:
    /// 60 s).
    pub originate_timeout: Duration,
    /// How long `playback` takes for a file whose name tells nothing about it.
    pub default_playback: Duration,
    /// How long the files at these paths play.
    pub files: Vec<(String, Duration)>,
    /// Concurrent sessions; more calls are refused.
    pub sessions_max: usize,
    /// How far `show channels` and `show calls` lag behind a channel's creation and destruction, in
    /// milliseconds; drawn each time (`tests/fixtures/freeswitch/README.md`, "Commands that bite":
    /// 90 to 400).
    pub show_lag_ms: RangeInclusive<u64>,
    /// The time between two HEARTBEAT events (FreeSWITCH: 20 s).
    pub heartbeat: Duration,
    /// Files under these prefixes cannot be opened: playing one gives `FILE NOT FOUND`, recording
    /// to one hangs up.
    pub missing_paths: Vec<String>,
    /// Variables that `global_getvar` knows.
    pub globals: Vec<(String, String)>,
    /// Contexts of the XML dialplan, which are hunted before [`Config::dialplan`].
    pub xml_dialplan: XmlDialplan,
    /// Whether it has mod_hash: the API command `hash`.
    pub mod_hash: bool,
    /// Whether it has mod_lua: the application and the API command `lua`.
    pub mod_lua: bool,
    /// Lua scripts, by the name under which `lua` runs them.
    pub lua_scripts: BTreeMap<String, String>,
    /// Whether a Lua error in one of fipple's scripts panics, so that it fails the test. Otherwise
    /// it is only in the log and the journal. A test plants one with `error("broken by the test")`.
    pub panics_on_lua_error: bool,
    /// How long a script is delayed on each call into the switch, in milliseconds; drawn each time.
    /// With 0 it continues at once, and nothing interleaves with it unless it sleeps or executes an
    /// application. On a real switch scripts run in threads, and anything may interleave.
    pub lua_pause_ms: RangeInclusive<u64>,
    /// How many cores its machine has. Each command then takes as long as on a real switch, and
    /// longer the more calls wait. With 0 the switch answers at once.
    pub cores: u32,
    /// How long an idle listener takes to see an event, in milliseconds; drawn each time
    /// (`tests/fixtures/freeswitch/README.md`, "Takeover": 17 to 54). With 0 to 0 it sees every
    /// event at once.
    pub event_lag_ms: RangeInclusive<u64>,
    /// How rarely events overtake each other.
    pub disorder: Disorder,
    /// Events that a listener's queue holds. When one is full and its socket takes no more, the
    /// switch freezes.
    pub listener_queue_max: usize,
    /// Bytes handed out for a connection and not reported as written, from which on its socket
    /// counts as full.
    pub unwritten_max_bytes: usize,
    /// Events that a frozen switch still takes before the threads of its calls wait.
    pub dispatch_queue_max: usize,
    /// The longest time until a freeze of the switch's connections also stalls its calls.
    pub freeze_reaches_calls_after: Duration,
}

/// A user of the directory who may control the switch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct User {
    /// The user's name.
    pub name: String,
    /// Its domain.
    pub domain: String,
    /// `esl-password`
    pub password: String,
    /// `esl-allowed-events`, names with commas between them; `None` where the user has no such
    /// parameter.
    pub events: Option<String>,
    /// `esl-allowed-api`, names with commas between them; `None` where the user has no such
    /// parameter.
    pub api: Option<String>,
    /// `esl-allowed-log`
    pub may_log: bool,
}

impl Default for Config {
    /// The switch of the transcripts: password `ClueCon`, named `fs1`, on `vm`, parking every call
    /// for fipple.
    fn default() -> Self {
        Self {
            password: "ClueCon".into(),
            users: Vec::new(),
            hostname: "vm".into(),
            switch_name: "fs1".into(),
            // 2026-11-23 04:00:00 UTC, about the hour of the transcripts.
            wall_clock_at_start_micros: 1_795_406_400_000_000,
            dialplan: Dialplan::park_everything(),
            destinations: Destination::well_known(),
            default_answer: Answer::Answers {
                ring_after: Duration::from_millis(50),
                answer_after: Duration::from_millis(200),
            },
            scripts: Vec::new(),
            habits: Vec::new(),
            pstn: None,
            own_gateways: Vec::new(),
            user_agents: Vec::new(),
            directory: Vec::new(),
            bindings: Vec::new(),
            internal_profile: SofiaProfile::default(),
            external_profile: SofiaProfile::default(),
            mod_json_cdr: false,
            originate_timeout: Duration::from_secs(60),
            default_playback: Duration::from_secs(2),
            files: Vec::new(),
            sessions_max: SESSIONS_MAX,
            show_lag_ms: 90..=400,
            heartbeat: Duration::from_secs(20),
            missing_paths: vec!["/nonexistent/".into(), "/proc/".into()],
            globals: vec![
                ("domain".into(), "lab.local".into()),
                ("external_sip_port".into(), "5080".into()),
                ("internal_sip_port".into(), "5060".into()),
                ("local_ip_v4".into(), "127.0.0.1".into()),
                ("log_dir".into(), "/var/log/freeswitch".into()),
                ("sounds_dir".into(), "/usr/share/freeswitch/sounds".into()),
                ("recordings_dir".into(), "/var/lib/freeswitch/recordings".into()),
                ("script_dir".into(), "/usr/share/freeswitch/scripts".into()),
                ("storage_dir".into(), "/var/lib/freeswitch/storage".into()),
            ],
            xml_dialplan: XmlDialplan::deployed(),
            mod_hash: true,
            mod_lua: true,
            lua_scripts: deployed_scripts(),
            panics_on_lua_error: true,
            lua_pause_ms: 0..=0,
            cores: 0,
            event_lag_ms: 17..=54,
            // Transcript o_ordering: 4 events of 66,000 at 300 calls a second.
            disorder: Disorder { late_per_million: 60, repeated_sequence_per_million: 60 },
            listener_queue_max: LISTENER_QUEUE_MAX,
            unwritten_max_bytes: UNWRITTEN_MAX_BYTES,
            dispatch_queue_max: DISPATCH_QUEUE_MAX,
            freeze_reaches_calls_after: Duration::from_secs(14),
        }
    }
}

/// The scripts that fipple asks an operator to install: all that are in their folder.
fn deployed_scripts() -> BTreeMap<String, String> {
    if fipple_checkout::is_live()
        && let Ok(names) = fipple_checkout::names(fipple_checkout::SCRIPTS, ".lua")
    {
        let read = |name: String| fipple_checkout::text(&name).ok().map(|text| (name, text));
        return names.into_iter().filter_map(read).collect();
    }
    let scripts: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/scripts.rs"));
    scripts.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect()
}

impl Config {
    /// A switch that `fipple switch install` has prepared for the phones of accounts, and that asks
    /// these nodes about them. With no nodes, it has not been prepared.
    pub fn with_phones(bindings: Vec<Binding>) -> Self {
        let is_prepared = !bindings.is_empty();
        let mut config = Self { bindings, mod_json_cdr: is_prepared, ..Self::default() };
        if is_prepared {
            config.xml_dialplan = XmlDialplan::deployed_with_phones();
            config.internal_profile = SofiaProfile::of_phones();
            config.external_profile = SofiaProfile::of_carriers();
        }
        config
    }

    /// The same switch with [carriers](crate::pstn), behind which called parties do this. Gateways
    /// register and ping, and one that is down or missing takes no calls. New legs run their
    /// `execute_on_originate` and `api_on_originate` hooks, which the scripts for trunks need.
    ///
    /// A call through another switch's trunk is a leg to `fipple~*`. It times out unless that
    /// pattern has habits, and somebody carries it to the other switch.
    #[must_use]
    pub fn with_trunks(mut self, called_party: Vec<Step>) -> Self {
        // Nodes read these, to see that the dialplan is current and takes emergency routes.
        for name in
            ["fipple_emergency_script", "fipple_emergency_gateway", "fipple_contacts_prefix"]
        {
            let value = self.xml_dialplan.global(name);
            self.globals.extend(value.map(|value| (name.to_owned(), value.to_owned())));
        }
        Self { pstn: Some(called_party), ..self }
    }

    /// How the destination of a dial string behaves, by its number or by its whole address.
    pub(crate) fn answer_of(&self, destination: &str, address: &str) -> Answer {
        let fits = |rule: &&Destination| {
            matches_pattern(&rule.pattern, destination) || matches_pattern(&rule.pattern, address)
        };
        self.destinations.iter().find(fits).map_or(self.default_answer, |rule| rule.answer)
    }

    /// What somebody has chosen for a dialled destination to do.
    pub(crate) fn habits_of(&self, destination: &str, address: &str) -> Option<&[Step]> {
        let fits = |(pattern, _): &&(String, Vec<Step>)| {
            matches_pattern(pattern, destination) || matches_pattern(pattern, address)
        };
        self.habits.iter().rev().find(fits).map(|(_, steps)| steps.as_slice())
    }

    /// What the phone of a dialled destination says it is.
    pub(crate) fn user_agent_of(&self, destination: &str) -> &str {
        let agent =
            self.user_agents.iter().find(|(pattern, _)| matches_pattern(pattern, destination));
        agent.map_or("", |(_, agent)| agent)
    }

    /// How long the file at a path plays.
    pub(crate) fn playback_of(&self, path: &str) -> Duration {
        let file = self.files.iter().find(|(file, _)| file == path);
        file.map_or(self.default_playback, |(_, length)| *length)
    }

    /// A global variable; empty if there is none.
    pub(crate) fn global(&self, name: &str) -> &str {
        let known = self.globals.iter().find(|(key, _)| key == name);
        known.map_or("", |(_, value)| value.as_str())
    }

    /// A user of the directory.
    pub(crate) fn user(&self, id: &str, domain: &str) -> Option<&DirectoryUser> {
        self.directory.iter().find(|user| user.id == id && user.domain == domain)
    }

    /// What a dialled destination does after that.
    pub(crate) fn script_of(&self, destination: &str) -> Vec<Step> {
        let script =
            self.scripts.iter().find(|script| matches_pattern(&script.pattern, destination));
        script.map(|script| script.steps.clone()).unwrap_or_default()
    }
}

/// How the destinations of one pattern behave when they are dialled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    /// A destination number or a whole address (`100@192.0.2.1:5060`), or its beginning and a `*`.
    pub pattern: String,
    /// What happens.
    pub answer: Answer,
}

/// A user of the directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirectoryUser {
    /// The user's name.
    pub id: String,
    /// The domain; registrations use it as realm too.
    pub domain: String,
    /// The group of the directory's file.
    pub group: String,
    /// `<params>`.
    pub params: Vec<(String, String)>,
    /// `<variables>`, which a registration's events carry.
    pub variables: Vec<(String, String)>,
}

impl DirectoryUser {
    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.variables.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub(crate) fn param(&self, name: &str) -> Option<&str> {
        self.params.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }
}

/// What the destinations of one pattern do after their [`Answer`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CalleeScript {
    /// A destination number, or its beginning and a `*`.
    pub pattern: String,
    /// What they do, in this order.
    pub steps: Vec<Step>,
}

/// What becomes of a dialled leg. Times count from the dialling.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answer {
    /// It rings and is answered.
    Answers {
        /// When it begins to ring.
        ring_after: Duration,
        /// When it is answered.
        answer_after: Duration,
    },
    /// It is answered at once, as a machine does it.
    AnswersWithoutRinging {
        /// When it is answered.
        after: Duration,
    },
    /// It rings until the caller gives up: `NO_ANSWER`.
    Rings {
        /// When it begins to ring.
        ring_after: Duration,
    },
    /// It sends sound before it is answered, if it ever is.
    EarlyMedia {
        /// When the sound begins.
        media_after: Duration,
        /// When it is answered; `None` for never.
        answer_after: Option<Duration>,
    },
    /// It refuses.
    Refuses {
        /// When it refuses.
        after: Duration,
        /// Why.
        cause: Cause,
    },
}

impl Destination {
    /// The destinations that behave by their name in every default configuration: `busy*` is
    /// `USER_BUSY`, `reject*` is `CALL_REJECTED`, `unallocated*` is `UNALLOCATED_NUMBER`,
    /// `congested*` is `NORMAL_TEMPORARY_FAILURE`, `noanswer*` rings until the caller gives up, and
    /// `early*` sends sound before it answers after a second.
    pub fn well_known() -> Vec<Self> {
        let after = Duration::from_millis(20);
        let refuses = |pattern: &str, cause: &str| Self {
            pattern: pattern.into(),
            answer: Answer::Refuses { after, cause: Cause::named(cause) },
        };
        vec![
            refuses("busy*", "USER_BUSY"),
            refuses("reject*", "CALL_REJECTED"),
            refuses("unallocated*", "UNALLOCATED_NUMBER"),
            refuses("congested*", "NORMAL_TEMPORARY_FAILURE"),
            Self { pattern: "noanswer*".into(), answer: Answer::Rings { ring_after: after } },
            Self {
                pattern: "early*".into(),
                answer: Answer::EarlyMedia {
                    media_after: after,
                    answer_after: Some(Duration::from_secs(1)),
                },
            },
        ]
    }
}

/// A call from outside, as its INVITE describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboundCall {
    /// The caller's number: the user of the `From`.
    pub caller_id_number: String,
    /// The caller's display name; empty for none.
    pub caller_id_name: String,
    /// The number that was dialled.
    pub destination_number: String,
    /// The dialplan context that the profile gives its calls.
    pub context: String,
    /// Further channel variables, for example `sip_h_X-...` of the INVITE.
    pub variables: Vec<(String, String)>,
    /// What the caller's phone says it is. Empty for a bare tester, which says as little else as it
    /// can.
    pub user_agent: String,
    /// What the caller does, in this order.
    pub script: Vec<Step>,
    /// The SIP domain of a phone that has logged in for the call; empty for other callers.
    pub realm: String,
}

impl InboundCall {
    /// A call between these two numbers in context `default`.
    pub fn new(caller_id_number: impl Into<String>, destination_number: impl Into<String>) -> Self {
        let caller_id_number = caller_id_number.into();
        Self {
            caller_id_name: caller_id_number.clone(),
            caller_id_number,
            destination_number: destination_number.into(),
            context: "default".into(),
            variables: Vec::new(),
            user_agent: String::new(),
            script: Vec::new(),
            realm: String::new(),
        }
    }
}
