//! Notes why phones are not registered, for people who look for the reason.
//!
//! The notes are in the switch's hash. There, every node can read them, and they outlive nodes.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use fipple_base::Error;
use fipple_base::hex::to_hex;
use fipple_cluster::net::{Clock, Locked};
use fipple_control::switch::is_tie_line;
use fipple_control::switch::service::{SwitchApi, SwitchService};
use fipple_protocol::esl::{Event, names};
use fipple_protocol::{Inert, inert};
use fipple_rest::account::RefusedLogin;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::phone::is_name;
use super::{Directory, device_of_registration, registered_name};

/// The realm of the notes in the hash is this prefix and the account's ID.
const REALM: &str = "fipple_phones.";

/// The realm of the notes about unknown logins is this prefix and the ID of the account whose realm
/// they named, or `none`.
const UNKNOWN_LOGINS: &str = "fipple_strangers.";

/// The realm with when each phone was last refused, by its registration name in hex.
pub const REFUSED_PHONES: &str = "fipple_wrong_passwords";

/// How many of these notes an account has. Scanners try thousands of names, so a new one replaces
/// the note in its slot.
const UNKNOWN_LOGIN_SLOTS: u8 = 16;

/// Notes that wait for the switch. Strangers who guess passwords cause one each, so further ones
/// are dropped.
const WAITING_MAX: usize = 1_000;

/// The pause after a note. Strangers must not keep the switch busy.
const PAUSE: Duration = Duration::from_millis(10);

/// What happened to the phone last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Its password or its username was wrong.
    Refused,
    /// It logged out, or somebody logged it out.
    LoggedOut,
    /// It did not refresh its registration in time.
    Silent,
}

const REASONS: [(&str, &str, Reason); 3] = [
    ("sofia::register_failure", "refused", Reason::Refused),
    ("sofia::unregister", "logged_out", Reason::LoggedOut),
    ("sofia::expire", "silent", Reason::Silent),
];

impl Reason {
    pub fn word(self) -> &'static str {
        REASONS.iter().find(|(.., reason)| *reason == self).map_or("", |(_, word, _)| word)
    }
}

/// Why a phone is not registered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Absence {
    pub reason: Reason,
    pub at_ms: u64,
    /// Where the phone was.
    pub address: String,
}

#[derive(Debug)]
struct Note {
    /// The name of the registration, or the username and the realm that the phone sent.
    phone: Result<(String, String), (String, String)>,
    absence: Absence,
}

/// Writes the notes. Cloning is cheap: clones share them.
#[derive(Clone)]
pub(crate) struct Absences {
    directory: Directory,
    clock: Arc<dyn Clock>,
    /// By switch.
    waiting: Arc<Mutex<BTreeMap<String, VecDeque<Note>>>>,
    woken: Arc<Notify>,
}

impl Absences {
    pub(crate) fn new(directory: Directory, clock: Arc<dyn Clock>) -> Self {
        Self { directory, clock, waiting: Arc::default(), woken: Arc::default() }
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<String, VecDeque<Note>>> {
        self.waiting.locked()
    }

    fn next(&self, switch: &str) -> Option<Note> {
        self.waiting().get_mut(switch)?.pop_front()
    }

    async fn write(&self, switch: &str, api: &SwitchApi, note: Note) -> Result<(), Error> {
        let Absence { reason, at_ms, address } = note.absence;
        let (account, device) = match note.phone {
            Ok(phone) => phone,
            Err((user, realm)) => match self.directory.device_with(&realm, &user).await? {
                Some(phone) if self.directory.may_serve(switch, &phone.0) => phone,
                _ if is_name(&user) && is_name(&realm) => {
                    let account = self.directory.account_at(switch, &realm).await?;
                    let slot = md5::compute(format!("{user}@{realm}"))[0] % UNKNOWN_LOGIN_SLOTS;
                    let (place, text) = (
                        realm_of_unknown_logins(account.as_deref()),
                        inert!("{} {} {} {}", at_ms, user, realm, address),
                    );
                    api.run(inert!("hash insert/{}/{}/{}", place, slot, text)).await?;
                    return Ok(());
                }
                _ => return Ok(()),
            },
        };
        if let (Reason::Refused, Some(name)) = (reason, registered_name(&account, &device)) {
            let key = to_hex(name.as_bytes());
            api.run(inert!("hash insert/{}/{}/{}", REFUSED_PHONES, key, at_ms)).await?;
        }
        let text = inert!("{} {} {}", reason.word(), at_ms, address);
        api.run(inert!("hash insert/{}{}/{}/{}", REALM, account, device, text)).await?;
        Ok(())
    }
}

fn read(now_ms: u64, event: Event<'_>) -> Option<Note> {
    let header = |name: &str| event.get(name).map(|value| value.text().into_owned());
    let subclass = header(names::EVENT_SUBCLASS)?;
    let (.., reason) = REASONS.into_iter().find(|(own, ..)| *own == subclass)?;
    let phone = if reason == Reason::Refused {
        // Calls are refused in the same way.
        header("registration-type").filter(|kind| kind == "REGISTER")?;
        Err((header("to-user")?, header("to-host").filter(|realm| !is_tie_line(realm))?))
    } else {
        let name = header("from-user").or_else(|| header("user"))?;
        let (account, device) = device_of_registration(&name)?;
        Ok((account.to_owned(), device.to_owned()))
    };
    let address = header("network-ip").filter(|address| !address.contains(['/', ' ']));
    let absence = Absence { reason, at_ms: now_ms, address: address.unwrap_or_default() };
    Some(Note { phone, absence })
}

#[async_trait]
impl SwitchService for Absences {
    fn subclasses(&self) -> &'static [&'static str] {
        &["sofia::register_failure", "sofia::unregister", "sofia::expire"]
    }

    fn event(&self, switch: &str, event: Event<'_>) {
        let Some(note) = read(self.clock.unix_ms(), event) else { return };
        let mut waiting = self.waiting();
        let waiting = waiting.entry(switch.to_owned()).or_default();
        if waiting.len() < WAITING_MAX {
            waiting.push_back(note);
            self.woken.notify_waiters();
        }
    }

    async fn serve(&self, switch: &str, api: SwitchApi) {
        loop {
            let woken = self.woken.notified();
            tokio::pin!(woken);
            woken.as_mut().enable();
            let Some(note) = self.next(switch) else {
                woken.await;
                continue;
            };
            if let Err(error) = self.write(switch, &api, note).await {
                tracing::debug!(switch, %error, "cannot note why a phone is not registered");
            }
            sleep(PAUSE).await;
        }
    }
}

/// The command with which a switch tells the notes about an account.
pub fn notes_command(account: &str) -> Inert {
    inert!("hash_dump db {}{}", REALM, account)
}

/// The notes in its answer, by device.
pub fn read_notes(account: &str, answer: &str) -> BTreeMap<String, Absence> {
    let beginning = format!("D/{REALM}{account}_");
    let note = |line: &str| {
        let (device, text) = line.strip_prefix(&beginning)?.split_once('/')?;
        let mut words = text.trim().splitn(3, ' ');
        let word = words.next()?;
        let (.., reason) = REASONS.into_iter().find(|(_, own, _)| *own == word)?;
        let at_ms = words.next()?.parse().ok()?;
        let address = words.next().unwrap_or_default().to_owned();
        Some((device.to_owned(), Absence { reason, at_ms, address }))
    };
    answer.lines().filter_map(note).collect()
}

fn realm_of_unknown_logins(account: Option<&str>) -> String {
    format!("{UNKNOWN_LOGINS}{}", account.unwrap_or("none"))
}

/// The command with which a switch tells the unknown logins in an account's realm, or in the realms
/// that no account has.
pub fn unknown_logins_command(account: Option<&str>) -> Inert {
    inert!("hash_dump db {}", realm_of_unknown_logins(account))
}

/// The logins in its answer.
pub fn read_unknown_logins(account: Option<&str>, answer: &str) -> Vec<RefusedLogin> {
    let beginning = format!("D/{}_", realm_of_unknown_logins(account));
    let login = |line: &str| {
        let (_, text) = line.strip_prefix(&beginning)?.split_once('/')?;
        let mut words = text.split_whitespace().map(str::to_owned);
        let (at_ms, username, realm) = (words.next()?.parse().ok()?, words.next()?, words.next()?);
        let (address, is_realm_known) = (words.next().unwrap_or_default(), account.is_some());
        Some(RefusedLogin { username, realm, is_realm_known, at_ms, address })
    };
    answer.lines().filter_map(login).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notes_are_read_as_the_switch_tells_them() {
        let answer = "D/fipple_phones.a_d1/refused 1800000000000 192.0.2.7\n\
                      D/fipple_phones.a_d2/silent 1800000000001 \n\
                      D/fipple_phones.a_d3/nonsense\n\
                      D/fipple_phones.ab_d4/silent 1 x\n";
        let notes = read_notes("a", answer);
        let refused = Absence {
            reason: Reason::Refused,
            at_ms: 1_800_000_000_000,
            address: "192.0.2.7".into(),
        };
        assert_eq!(notes.get("d1"), Some(&refused));
        assert_eq!(notes.get("d2").map(|note| note.reason), Some(Reason::Silent));
        assert_eq!(notes.len(), 2);
    }
}
