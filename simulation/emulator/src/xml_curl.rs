//! mod_xml_curl: asks nodes about the users of the directory, in the forms that a real switch sends
//! (`tests/fixtures/freeswitch/phones`). What they allow is kept until `xml_flush_cache`. While no
//! node answers, the switch's own copies count, which `fipple_phones.lua` has written.

mod answer;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use fipple_protocol::esl::encode;

use crate::attempt::AttemptId;
use crate::config::DirectoryUser;
use crate::custom::Origin;
use crate::login::RequestId;
use crate::switch::{ConnectId, ConnectionId, JobId, Output, Switch, Timer};
use answer::Answer;

/// Concurrent user lookups. Beyond this, a phone gets the reply that the switch is busy, as when
/// sofia's queue is full.
pub const LOOKUPS_MAX: usize = 1_000;

/// Users that are kept. FreeSWITCH has no bound; a large switch has as many phones.
pub const CACHED_USERS_MAX: usize = 100_000;

/// The longest answer that is read, in bytes, as in FreeSWITCH.
pub const DIRECTORY_ANSWER_MAX_BYTES: usize = 1 << 20;

/// A node that the switch asks: `<binding>` in `xml_curl.conf.xml`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Binding {
    /// Host and port of the node's REST.
    pub address: String,
    /// The switch's name in the configuration of the nodes.
    pub name: String,
    /// The password of the switch's Event Socket.
    pub password: String,
    /// How long to wait for the answer.
    pub timeout: Duration,
}

impl Binding {
    /// The binding that `fipple switch install` writes.
    pub fn new(
        address: impl Into<String>,
        name: impl Into<String>,
        password: impl Into<String>,
    ) -> Self {
        let (address, name, password) = (address.into(), name.into(), password.into());
        Self { address, name, password, timeout: Duration::from_secs(2) }
    }

    /// The whole request, with the headers of curl.
    fn request(&self, form: &str) -> String {
        let credentials = base64(format!("{}:{}", self.name, self.password).as_bytes());
        format!(
            "POST /fetch HTTP/1.1\r\nHost: {}\r\nAuthorization: Basic {credentials}\r\n\
             User-Agent: freeswitch-xml/1.0\r\nAccept: */*\r\nContent-Length: {}\r\n\
             Content-Type: application/x-www-form-urlencoded\r\n\r\n{form}",
            self.address,
            form.len()
        )
    }
}

/// A number for each lookup, never used twice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LookupId(u64);

/// Who waits for a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Asker {
    /// A phone that logs in.
    Phone(RequestId),
    /// Somebody dials the user.
    Attempt(AttemptId),
    /// An API command asks.
    Command(JobId),
}

/// A user; none if there is no such user.
pub(crate) type Found = Option<Arc<DirectoryUser>>;

/// What mod_xml_curl and the core know of users.
#[derive(Debug, Default)]
pub(crate) struct Directory {
    /// By user and domain, without anything between them: so FreeSWITCH takes 10@1acme.example for
    /// 101@acme.example.
    cached: BTreeMap<String, Arc<DirectoryUser>>,
    copies: Vec<Arc<DirectoryUser>>,
    lookups: BTreeMap<LookupId, Lookup>,
    connecting: BTreeMap<ConnectId, LookupId>,
    open: BTreeMap<ConnectionId, LookupId>,
    last: u64,
}

#[derive(Debug)]
struct Lookup {
    asker: Asker,
    user: String,
    domain: String,
    form: String,
    /// The nodes that have not been asked, the present one first.
    left: VecDeque<Binding>,
    received: Vec<u8>,
}

impl Directory {
    /// Forgets what is under way, as the end of the process does. The copies are on the disk.
    pub(crate) fn restart(&mut self) {
        *self =
            Self { last: self.last, copies: std::mem::take(&mut self.copies), ..Self::default() };
    }

    /// Forgets one user, or all; gives how many.
    fn flush(&mut self, user: Option<(&str, &str)>) -> usize {
        match user {
            Some((user, domain)) => {
                usize::from(self.cached.remove(&format!("{user}{domain}")).is_some())
            }
            None => std::mem::take(&mut self.cached).len(),
        }
    }
}

impl Switch {
    /// Finds a user of the directory. `Err` if the answer comes later: to
    /// [`Switch::user_looked_up`].
    pub(crate) fn look_up(
        &mut self,
        (user, domain): (&str, &str),
        origin: Origin,
        question: &[(&str, &str)],
        asker: Asker,
    ) -> Result<Found, LookupId> {
        let directory = &self.directory;
        if let Some(known) = directory.cached.get(&format!("{user}{domain}")) {
            return Ok(Some(known.clone()));
        }
        let cannot_wait = self.is_inline && matches!(asker, Asker::Command(_));
        if cannot_wait || directory.lookups.len() >= LOOKUPS_MAX || self.config.bindings.is_empty()
        {
            return Ok(self.user_in_files(user, domain));
        }
        let mut form = format!(
            "hostname={}&section=directory&tag_name=domain&key_name=name&key_value={domain}",
            self.config.switch_name
        )
        .into_bytes();
        let headers = self.core_header_list("REQUEST_PARAMS", origin);
        let headers = headers.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let whom = [("key", "id"), ("user", user), ("domain", domain)];
        for (name, value) in headers.chain(question.iter().copied()).chain(whom) {
            form.extend_from_slice(format!("&{name}=").as_bytes());
            encode::percent_encode(&mut form, value);
        }
        if let Asker::Phone(_) = asker {
            form.extend_from_slice(b"&ip=127.0.0.1");
        }
        self.directory.last += 1;
        let id = LookupId(self.directory.last);
        let lookup = Lookup {
            asker,
            user: user.to_owned(),
            domain: domain.to_owned(),
            form: String::from_utf8_lossy(&form).into_owned(),
            left: self.config.bindings.iter().cloned().collect(),
            received: Vec::new(),
        };
        self.directory.lookups.insert(id, lookup);
        self.ask_node(id);
        Err(id)
    }

    /// The user in the files on the switch.
    pub(crate) fn user_in_files(&self, user: &str, domain: &str) -> Found {
        let is_wanted = |one: &&Arc<DirectoryUser>| one.id == user && one.domain == domain;
        let copy = self.directory.copies.iter().find(is_wanted).cloned();
        copy.or_else(|| self.config.user(user, domain).cloned().map(Arc::new))
    }

    /// Whether calls to this host are calls to the switch itself.
    pub(crate) fn is_own_domain(&self, host: &str) -> bool {
        let known = self.directory.cached.values().chain(&self.directory.copies);
        let known = known.map(|user| user.domain.as_str());
        let files = self.config.directory.iter().map(|user| user.domain.as_str());
        let own = ["127.0.0.1", self.config.global("domain")];
        known.chain(files).chain(own).any(|domain| domain == host)
    }

    /// Connects to the next node, or gives up.
    fn ask_node(&mut self, id: LookupId) {
        let Some(lookup) = self.directory.lookups.get_mut(&id) else { return };
        lookup.received.clear();
        let Some(binding) = lookup.left.front() else {
            let (user, domain) = (lookup.user.clone(), lookup.domain.clone());
            let found = self.user_in_files(&user, &domain);
            return self.end_lookup(id, found);
        };
        let (address, timeout) = (binding.address.clone(), binding.timeout);
        let number = lookup.left.len();
        self.last_connect += 1;
        let request = ConnectId(self.last_connect);
        self.directory.connecting.insert(request, id);
        self.arm(self.now + timeout, Timer::Lookup(id, number));
        self.bus.want(Output::Connect { request, address });
    }

    /// A connection was opened; `false` if it was not wanted for a lookup.
    pub(crate) fn lookup_connected(
        &mut self,
        request: ConnectId,
        connection: ConnectionId,
    ) -> bool {
        let Some(id) = self.directory.connecting.remove(&request) else { return false };
        let binding = self
            .directory
            .lookups
            .get(&id)
            .and_then(|lookup| Some(lookup.left.front()?.request(&lookup.form).into()));
        match binding {
            Some(bytes) => {
                self.directory.open.insert(connection, id);
                self.bus.want(Output::Send { connection, bytes });
            }
            None => self.bus.want(Output::Close { connection }),
        }
        true
    }

    /// A connection cannot be opened; `false` if it was not wanted for a lookup.
    pub(crate) fn lookup_failed(&mut self, request: ConnectId) -> bool {
        let Some(id) = self.directory.connecting.remove(&request) else { return false };
        self.ask_next_node(id);
        true
    }

    /// Bytes have come; `false` if their connection is of no lookup.
    pub(crate) fn lookup_received(&mut self, connection: ConnectionId, bytes: &[u8]) -> bool {
        let Some(id) = self.directory.open.get(&connection).copied() else { return false };
        let Some(lookup) = self.directory.lookups.get_mut(&id) else { return true };
        lookup.received.extend_from_slice(bytes);
        let answer = match answer::read(&lookup.received) {
            Some(answer) => answer,
            None if lookup.received.len() <= DIRECTORY_ANSWER_MAX_BYTES => return true,
            None => Answer::Unknown,
        };
        self.close_lookup(id);
        match answer {
            Answer::Unknown => self.ask_next_node(id),
            Answer::Domain(users) => {
                let user = self.directory.lookups.get(&id).map(|lookup| lookup.user.clone());
                let found = users.into_iter().find(|(found, _)| Some(&found.id) == user.as_ref());
                let found = found.map(|(found, is_cacheable)| (Arc::new(found), is_cacheable));
                if let Some((user, true)) = &found
                    && self.directory.cached.len() < CACHED_USERS_MAX
                {
                    let key = format!("{}{}", user.id, user.domain);
                    self.directory.cached.insert(key, user.clone());
                }
                self.end_lookup(id, found.map(|(found, _)| found));
            }
        }
        true
    }

    /// The node has closed a connection; `false` if it is of no lookup.
    pub(crate) fn lookup_closed(&mut self, connection: ConnectionId) -> bool {
        let Some(id) = self.directory.open.remove(&connection) else { return false };
        self.ask_next_node(id);
        true
    }

    /// A node has had its time. `number` tells which one it was.
    pub(crate) fn lookup_timeout(&mut self, id: LookupId, number: usize) {
        if self.directory.lookups.get(&id).is_some_and(|lookup| lookup.left.len() == number) {
            self.ask_next_node(id);
        }
    }

    fn ask_next_node(&mut self, id: LookupId) {
        self.close_lookup(id);
        if let Some(lookup) = self.directory.lookups.get_mut(&id) {
            lookup.left.pop_front();
            self.ask_node(id);
        }
    }

    fn close_lookup(&mut self, id: LookupId) {
        self.directory.connecting.retain(|_, of| *of != id);
        let open = &mut self.directory.open;
        let own = open.iter().find(|(_, of)| **of == id).map(|(connection, _)| *connection);
        if let Some(connection) = own {
            open.remove(&connection);
            self.bus.want(Output::Close { connection });
        }
    }

    fn end_lookup(&mut self, id: LookupId, found: Found) {
        let Some(lookup) = self.directory.lookups.remove(&id) else { return };
        match lookup.asker {
            Asker::Phone(request) => self.phone_looked_up(request, found),
            Asker::Attempt(attempt) => self.callee_looked_up(attempt, found),
            Asker::Command(job) => self.user_command_looked_up(job, found),
        }
    }

    /// `xml_flush_cache [id <user> <domain>]`
    pub(crate) fn api_flush_cache(&mut self, argument: &str) -> String {
        let words: Vec<&str> = argument.split_ascii_whitespace().collect();
        let user = match words.as_slice() {
            [_, user, domain, ..] => Some((*user, *domain)),
            _ => None,
        };
        let cleared = self.directory.flush(user);
        format!("+OK cleared {cleared} entr{}\n", if cleared == 1 { "y" } else { "ies" })
    }

    /// Whether it is waiting for a node to say who this user is.
    pub fn is_looking_up(&self, user: &str) -> bool {
        self.directory.lookups.values().any(|lookup| lookup.user == user)
    }

    /// Whether it has copies of phones, for the time when no node answers.
    pub fn has_copies_of_phones(&self) -> bool {
        !self.directory.copies.is_empty()
    }

    /// Whether this user is among those copies.
    pub fn has_copy_of(&self, user: &str) -> bool {
        self.directory.copies.iter().any(|copy| copy.id == user)
    }

    /// `reloadxml`: reads the copies of phones that are on the disk.
    pub(crate) fn read_copies(&mut self) {
        let storage = self.config.global("storage_dir").to_owned();
        let files = self.disk.files(&storage, "fipple_phones.");
        let files = files.filter(|(name, _)| name.ends_with(".xml"));
        let users = files.flat_map(|(_, text)| answer::users_of(text));
        self.directory.copies = users.map(|(user, _)| Arc::new(user)).collect();
    }
}

/// The credentials of HTTP's basic authentication.
fn base64(bytes: &[u8]) -> String {
    const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut text = String::new();
    for chunk in bytes.chunks(3) {
        let byte = |index: usize| u32::from(chunk.get(index).copied().unwrap_or_default());
        let bits = byte(0) << 16 | byte(1) << 8 | byte(2);
        for place in 0..4 {
            let letter = ALPHABET[(bits >> (18 - 6 * place) & 63) as usize];
            text.push(if place <= chunk.len() { char::from(letter) } else { '=' });
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_written_as_curl_does() {
        let binding = Binding::new("127.0.0.1:8000", "fs1", "ClueCon");
        // As a real switch sent it.
        assert!(binding.request("a=b").contains("\r\nAuthorization: Basic ZnMxOkNsdWVDb24=\r\n"));
        assert_eq!([base64(b"a"), base64(b"ab"), base64(b"abc")], ["YQ==", "YWI=", "YWJj"]);
    }
}
