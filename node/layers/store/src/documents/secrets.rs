//! Secrets in documents: passwords, PINs, keys. They are encrypted where they rest and travel, and
//! no interface shows them.
//!
//! The value of a field in [`SECRET_FIELDS`] is sealed with the key of its database. That key is
//! derived from a cluster key, which all full members hold: a document in the cluster's database
//! stores it, wrapped for each of them. An edge gets only the keys of its zone's databases. Wrapped
//! means encrypted for the member's X25519 key, which it publishes in its own document; the private
//! part is derived from `node.key`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use curve25519_dalek::montgomery::MontgomeryPoint;
use fipple_base::Error;
use fipple_base::hex::{from_hex, to_hex};
use fipple_cluster::net::{Locked, Random};
use fipple_crdt::{Edit, Store, Write};
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{SHA256, digest};
use ring::hmac;
use serde_json::{Map, Value, json};

use super::{CLUSTER_DATABASE, document_of};

/// The fields that are secret wherever they occur in a document.
pub const SECRET_FIELDS: [&str; 7] =
    ["password", "auth_password", "pin", "record_pin", "secret", "api_key", "private_key"];

/// The only field of the object that replaces a secret.
const SEALED: &str = "$sealed";

/// The placeholder that is shown for a secret. Writing it back leaves the secret unchanged.
pub const HIDDEN: &str = "(secret)";

/// The name prefix of the documents in the cluster's database that hold its keys.
pub(super) const KEY_DOCUMENT: &str = "secret.";

/// The field of a key's document that holds it wrapped for each full member.
const FOR_MEMBERS: &str = "for";

/// The field of the document about a member that holds its X25519 key.
pub(super) const MEMBER_KEY: &str = "box_key";

/// 256 bits.
pub(super) type Key = [u8; 32];

/// The keys with which a node opens secrets.
pub(super) struct Keyring {
    /// Its id, by which wrapped keys are found.
    pub(super) own: String,
    /// Its private X25519 key.
    private: Key,
    /// The public part, computed once: it is needed every few seconds.
    pub(super) public: Key,
    /// A cache of unwrapped keys, by their wrapped form. Unwrapping takes 0.2 ms, and every
    /// registration of a phone needs a key.
    unwrapped: Mutex<BTreeMap<String, Key>>,
}

/// How many unwrapped keys are kept, at about 300 bytes each. An edge has one for each account of
/// its zone, another node one for the whole cluster.
const UNWRAPPED_KEPT: usize = 4_096;

impl Keyring {
    pub(super) fn new(own: String, private: Key) -> Self {
        let public = MontgomeryPoint::mul_base_clamped(private).to_bytes();
        Self { own, private, public, unwrapped: Mutex::default() }
    }

    /// The cluster's keys that this node can open, by their ids.
    pub(super) fn cluster_keys(
        &self,
        store: &Store,
    ) -> Result<BTreeMap<String, Key>, fipple_crdt::Error> {
        let documents = key_documents(store)?.into_iter();
        Ok(documents.filter_map(|(id, fields)| Some((id, self.open_document(&fields)?))).collect())
    }

    /// Whether this node can open the key of the cluster that a document holds.
    pub(super) fn opens(&self, fields: &Map<String, Value>) -> bool {
        self.open_document(fields).is_some()
    }

    pub(super) fn open_document(&self, fields: &Map<String, Value>) -> Option<Key> {
        self.unwrap(fields.get(FOR_MEMBERS)?.get(&self.own)?.as_str()?)
    }

    pub(super) fn unwrap(&self, wrapped: &str) -> Option<Key> {
        let unwrapped = || self.unwrapped.locked();
        if let Some(key) = unwrapped().get(wrapped) {
            return Some(*key);
        }
        let key = self.unwrap_anew(wrapped)?;
        let mut kept = unwrapped();
        if kept.len() >= UNWRAPPED_KEPT {
            kept.clear();
        }
        kept.insert(wrapped.to_owned(), key);
        Some(key)
    }

    fn unwrap_anew(&self, wrapped: &str) -> Option<Key> {
        let bytes = from_hex(wrapped)?;
        let (ephemeral, sealed) = bytes.split_first_chunk()?;
        let shared = MontgomeryPoint(*ephemeral).mul_clamped(self.private).to_bytes();
        open(&wrapping_key(&shared, ephemeral, &self.public), sealed, b"key")?.try_into().ok()
    }
}

/// The id of one of the cluster's keys, and the fields of the document that holds it.
type KeyDocument = (String, Map<String, Value>);

/// All documents that hold keys of the cluster.
pub(super) fn key_documents(store: &Store) -> Result<Vec<KeyDocument>, fipple_crdt::Error> {
    let page = store.list(CLUSTER_DATABASE, Some(KEY_DOCUMENT), usize::MAX)?;
    let documents = page.iter().map_while(|entry| {
        Some((entry.document.strip_prefix(KEY_DOCUMENT)?.to_owned(), entry.fields()))
    });
    Ok(documents.collect())
}

/// Encrypts a key so that only the holder of `public` can read it.
pub(super) fn wrap(random: &dyn Random, key: &Key, public: &Key) -> Result<String, Error> {
    let mut secret = [0; 32];
    random.fill(&mut secret).map_err(Error::io("generate a key"))?;
    let ephemeral = MontgomeryPoint::mul_base_clamped(secret).to_bytes();
    let shared = MontgomeryPoint(*public).mul_clamped(secret).to_bytes();
    let sealed = seal(random, &wrapping_key(&shared, &ephemeral, public), key, b"key")?;
    Ok(to_hex(&[ephemeral.as_slice(), &sealed].concat()))
}

fn wrapping_key(shared: &Key, ephemeral: &Key, public: &Key) -> Key {
    derive(shared, &[b"fipple wrapped key".as_slice(), ephemeral, public].concat())
}

/// The key of a database, derived from a cluster key.
pub(super) fn key_of(cluster_key: &Key, database: &str) -> Key {
    derive(cluster_key, &[b"fipple database ".as_slice(), database.as_bytes()].concat())
}

/// Derives a key for one purpose from another key.
pub(super) fn derive(key: &Key, purpose: &[u8]) -> Key {
    let mut derived = [0; 32];
    derived.copy_from_slice(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), purpose).as_ref());
    derived
}

/// The ID of a key, which reveals nothing about the key.
pub(super) fn key_id(key: &Key) -> String {
    to_hex(&digest(&SHA256, &derive(key, b"fipple key id")).as_ref()[..8])
}

fn seal(random: &dyn Random, key: &Key, secret: &[u8], about: &[u8]) -> Result<Vec<u8>, Error> {
    let mut nonce = [0; NONCE_LEN];
    random.fill(&mut nonce).map_err(Error::io("generate a random number"))?;
    let mut sealed = secret.to_vec();
    let unusable = |_| Error::Certificate {
        what: "a key for secrets".into(),
        detail: "encryption failed".into(),
    };
    let cipher =
        UnboundKey::new(&CHACHA20_POLY1305, key).map(LessSafeKey::new).map_err(unusable)?;
    let place = Nonce::assume_unique_for_key(nonce);
    cipher.seal_in_place_append_tag(place, Aad::from(about), &mut sealed).map_err(unusable)?;
    Ok([nonce.as_slice(), &sealed].concat())
}

fn open(key: &Key, sealed: &[u8], about: &[u8]) -> Option<Vec<u8>> {
    let (nonce, sealed) = sealed.split_first_chunk::<NONCE_LEN>()?;
    let cipher = LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, key).ok()?);
    let mut secret = sealed.to_vec();
    let opened = cipher
        .open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(about), &mut secret)
        .ok()?;
    Some(opened.to_vec())
}

/// Seals the secrets among the fields of a document, whatever their JSON type. An unchanged secret
/// keeps its sealed form, byte for byte.
pub(super) struct Sealer<'a> {
    pub(super) random: &'a dyn Random,
    pub(super) database: &'a str,
    /// The keys of the database; the first seals.
    pub(super) keys: &'a BTreeMap<String, Key>,
}

impl Sealer<'_> {
    pub(super) fn seal_fields(
        &self,
        fields: &mut Map<String, Value>,
        present: Option<&Map<String, Value>>,
    ) -> Result<(), Error> {
        for (name, value) in fields {
            let present = present.and_then(|present| present.get(name));
            if is_secret(name, value) {
                *value = self.seal_value(value, present)?;
            } else {
                self.seal_below(value, present)?;
            }
        }
        Ok(())
    }

    fn seal_below(&self, value: &mut Value, present: Option<&Value>) -> Result<(), Error> {
        match value {
            Value::Object(fields) => self.seal_fields(fields, present.and_then(Value::as_object)),
            Value::Array(elements) => {
                let present =
                    present.and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
                let before = counterparts(elements, present);
                elements
                    .iter_mut()
                    .zip(before)
                    .try_for_each(|(one, before)| self.seal_below(one, before))
            }
            _ => Ok(()),
        }
    }

    fn seal_value(&self, value: &Value, present: Option<&Value>) -> Result<Value, Error> {
        if let Some(present) = present
            && (*value == HIDDEN
                || open_value(self.keys, self.database, present).as_ref() == Some(value))
        {
            return Ok(present.clone());
        }
        if *value == HIDDEN {
            return Err(Error::Usage(format!(
                "{HIDDEN} keeps the secret that is already stored, but there is none here: write \
                 the secret itself"
            )));
        }
        let Some((id, key)) = self.keys.first_key_value() else {
            return Err(Error::SecretsLocked);
        };
        let sealed =
            seal(self.random, key, value.to_string().as_bytes(), self.database.as_bytes())?;
        Ok(json!({ SEALED: format!("{id}:{}", to_hex(&sealed)) }))
    }
}

/// Whether a field holds a secret that is not sealed.
fn is_secret(name: &str, value: &Value) -> bool {
    SECRET_FIELDS.contains(&name) && !value.is_null() && value.get(SEALED).is_none()
}

/// Matches each element of a list to its previous version, if that is certain: the one with the
/// same id; or else the one whose redacted form equals it; or else the one at the same index,
/// unless that is already matched.
fn counterparts<'a>(elements: &[Value], before: &'a [Value]) -> Vec<Option<&'a Value>> {
    let known_by = |element: &Value| {
        element.get("id").map_or_else(|| element.to_string(), |id| format!("id {id}"))
    };
    let shown = before.iter().cloned().map(redacted).enumerate();
    let places: BTreeMap<String, usize> =
        shown.map(|(place, element)| (known_by(&element), place)).collect();
    let known: Vec<Option<usize>> =
        elements.iter().map(|element| places.get(&known_by(element)).copied()).collect();
    let taken: BTreeSet<usize> = known.iter().flatten().copied().collect();
    let is_free = |place: &usize| elements.len() == before.len() && !taken.contains(place);
    let own_place =
        |place: usize| Some(place).filter(is_free).filter(|_| elements[place].get("id").is_none());
    let places = known.iter().enumerate().map(|(place, known)| known.or_else(|| own_place(place)));
    places.map(|place| before.get(place?)).collect()
}

/// Whether any secret is to be left unchanged.
pub(super) fn keeps_secrets(fields: &Map<String, Value>) -> bool {
    fn keeps(value: &Value) -> bool {
        match value {
            Value::Object(fields) => keeps_secrets(fields),
            Value::Array(elements) => elements.iter().any(keeps),
            other => *other == HIDDEN,
        }
    }
    fields.values().any(keeps)
}

/// Whether there is anything to be sealed.
pub(super) fn has_secrets(fields: &Map<String, Value>) -> bool {
    fields.iter().any(|(name, value)| is_secret(name, value) || has_secrets_below(value))
}

fn has_secrets_below(value: &Value) -> bool {
    match value {
        Value::Object(fields) => has_secrets(fields),
        Value::Array(elements) => elements.iter().any(has_secrets_below),
        _ => false,
    }
}

/// The plain value; none if this node cannot open it.
pub(super) fn open_value(
    keys: &BTreeMap<String, Key>,
    database: &str,
    value: &Value,
) -> Option<Value> {
    let (id, sealed) = value.get(SEALED)?.as_str()?.split_once(':')?;
    serde_json::from_slice(&open(keys.get(id)?, &from_hex(sealed)?, database.as_bytes())?).ok()
}

/// The IDs of the keys that a document's secrets need.
pub fn needed_keys(json: &str) -> impl Iterator<Item = &str> {
    json.split(SEALED)
        .skip(1)
        .filter_map(|rest| Some(rest.strip_prefix("\":\"")?.split_once(':')?.0))
}

/// The JSON with [`HIDDEN`] in place of every secret.
pub fn redact(json: &str) -> String {
    if !json.contains(SEALED) {
        return json.to_owned();
    }
    serde_json::from_str(json)
        .map_or_else(|_| HIDDEN.to_owned(), |value| redacted(value).to_string())
}

/// The same of a value.
pub fn redacted(value: Value) -> Value {
    match value {
        Value::Object(fields) if fields.contains_key(SEALED) => Value::from(HIDDEN),
        Value::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, redacted(value))).collect()
        }
        Value::Array(elements) => elements.into_iter().map(redacted).collect(),
        other => other,
    }
}

/// The path of a value that looks encrypted, and that was not there before.
pub fn newly_sealed(before: &Value, after: &Value) -> Option<String> {
    let below = |name: &str, rest: String| {
        if rest.is_empty() { name.to_owned() } else { format!("{name}.{rest}") }
    };
    match after {
        _ if before == after => None,
        Value::Object(fields) if fields.contains_key(SEALED) => Some(String::new()),
        Value::Object(fields) => fields
            .iter()
            .find_map(|(name, value)| Some(below(name, newly_sealed(&before[name], value)?))),
        Value::Array(elements) => {
            // An element can move to another place.
            let known = before.as_array().map_or(&[][..], Vec::as_slice);
            let mut new = elements.iter().enumerate().filter(|(place, element)| {
                newly_sealed(&before[place], element).is_some() && !known.contains(element)
            });
            new.next().map(|(place, _)| place.to_string())
        }
        _ => None,
    }
}

/// Hides a secret that a change has written, whose path is given separately.
pub(super) fn hide((path, value): &mut (Vec<String>, Option<Value>)) {
    if path.last().is_some_and(|name| name == SEALED) {
        path.pop();
        *value = value.take().map(|_| Value::from(HIDDEN));
    } else {
        *value = value.take().map(redacted);
    }
}

/// Hides the secrets among the values of one field.
pub(super) fn hide_all(path: &mut Vec<String>, values: &mut [Value]) {
    let is_secret = path.last().is_some_and(|name| name == SEALED);
    if is_secret {
        path.pop();
    }
    for value in values {
        *value = if is_secret { Value::from(HIDDEN) } else { redacted(value.take()) };
    }
}

/// The write that keeps a key of the cluster for these members, by their ids.
pub(super) fn keep_key(
    random: &dyn Random,
    key: &Key,
    members: &BTreeMap<String, Key>,
    is_new: bool,
) -> Result<Write, Error> {
    let wrapped = members
        .iter()
        .map(|(member, public)| Ok((member.clone(), Value::from(wrap(random, key, public)?))));
    let wrapped: Map<String, Value> = wrapped.collect::<Result<_, Error>>()?;
    let fields = Map::from_iter([(FOR_MEMBERS.to_owned(), Value::Object(wrapped))]);
    let edit = if is_new { Edit::Create(fields) } else { Edit::Patch(fields) };
    Ok(Write::new(CLUSTER_DATABASE, format!("{KEY_DOCUMENT}{}", key_id(key)), edit))
}

/// Whether the document of a key holds it for a full member.
pub(super) fn is_kept_for(fields: &Map<String, Value>, member: &str) -> bool {
    fields.get(FOR_MEMBERS).is_some_and(|all| all.get(member).is_some())
}

/// The X25519 key that a member has published.
pub(super) fn public_key_of(store: &Store, member: fipple_protocol::NodeId) -> Option<Key> {
    let entry = store.get(CLUSTER_DATABASE, &document_of(member)).ok()??;
    from_hex(entry.fields().get(MEMBER_KEY)?.as_str()?)?.try_into().ok()
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    #[test]
    fn conflicting_secrets_are_listed_without_their_values() {
        let mut path = ["sip", "password", SEALED].map(str::to_owned).to_vec();
        let mut values = [json!("1:ab"), json!("1:cd")];
        hide_all(&mut path, &mut values);
        assert_eq!(
            (path.join("."), values),
            ("sip.password".into(), [json!(HIDDEN), json!(HIDDEN)])
        );
    }

    pub(in super::super) struct Chance;

    impl Random for Chance {
        fn fill(&self, bytes: &mut [u8]) -> std::io::Result<()> {
            ring::rand::SecureRandom::fill(&ring::rand::SystemRandom::new(), bytes)
                .map_err(|_| std::io::ErrorKind::Other.into())
        }
    }

    #[test]
    fn only_whom_a_key_is_wrapped_for_opens_it() {
        let ring = |seed: u8| Keyring::new(seed.to_string(), [seed; 32]);
        let key = [9; 32];
        let wrapped = wrap(&Chance, &key, &ring(1).public).unwrap();
        assert_eq!((ring(1).unwrap(&wrapped), ring(2).unwrap(&wrapped)), (Some(key), None));
        assert_ne!(wrap(&Chance, &key, &ring(1).public).unwrap(), wrapped);
        assert_eq!(ring(1).unwrap("zz"), None);
    }

    #[test]
    fn secrets_are_sealed_once_shown_never_and_kept_by_whoever_writes_back_what_was_shown() {
        let keys = BTreeMap::from([("k".to_owned(), [7; 32])]);
        let sealer = Sealer { random: &Chance, database: "account.1", keys: &keys };
        let fields = |value: Value| value.as_object().unwrap().clone();
        let mut first = fields(json!({
            "name": "desk",
            "sip": {"password": "x"},
            "lines": [{"pin": 1234}],
            "pin": null,
        }));
        assert!(has_secrets(&first));
        sealer.seal_fields(&mut first, None).unwrap();
        let text = Value::Object(first.clone()).to_string();
        assert!(
            !has_secrets(&first) && !text.contains("1234") && !text.contains("\"x\""),
            "{text}"
        );
        assert_eq!(open_value(&keys, "account.1", &first["sip"]["password"]), Some(json!("x")));
        assert_eq!(
            open_value(&keys, "account.2", &first["sip"]["password"]),
            None,
            "moved to another account"
        );

        let shown = redact(&text);
        assert_eq!(
            shown,
            json!({
                "lines": [{"pin": "(secret)"}],
                "name": "desk",
                "pin": null,
                "sip": {"password": "(secret)"},
            })
            .to_string()
        );
        for again in [
            shown.as_str(),
            r#"{"lines":[{"pin":1234}],"name":"desk","pin":null,"sip":{"password":"x"}}"#,
        ] {
            let mut again = fields(serde_json::from_str(again).unwrap());
            sealer.seal_fields(&mut again, Some(&first)).unwrap();
            assert_eq!(again, first);
        }
        // The stored value must not become the password itself.
        let copied =
            sealer.seal_fields(&mut fields(json!({"password": "(secret)"})), None).unwrap_err();
        assert!(copied.to_string().contains("write the secret itself"), "{copied}");
        let mut whole = fields(json!({"secret": {"a": [1]}, "password": ["x"]}));
        sealer.seal_fields(&mut whole, None).unwrap();
        assert_eq!(open_value(&keys, "account.1", &whole["secret"]), Some(json!({"a": [1]})));
        assert_eq!(open_value(&keys, "account.1", &whole["password"]), Some(json!(["x"])));
        let locked = Sealer { keys: &BTreeMap::new(), ..sealer };
        assert!(locked.seal_fields(&mut fields(json!({"password": "y"})), None).is_err());
    }

    #[test]
    fn a_secret_in_a_list_stays_with_what_it_belongs_to() {
        let keys = BTreeMap::from([("k".to_owned(), [7; 32])]);
        let sealer = Sealer { random: &Chance, database: "a", keys: &keys };
        let fields = |value: Value| value.as_object().unwrap().clone();
        let hidden = |name: &str| json!({"name": name, "pin": HIDDEN});
        let mut first = fields(json!({
            "lines": [{"name": "a", "pin": 1}, {"name": "b", "pin": 2}, {"name": "c", "pin": 3}],
            "known": [{"id": "a", "pin": 1}, {"id": "b", "pin": 2}],
        }));
        sealer.seal_fields(&mut first, None).unwrap();
        let pins = |value: Value, of: &str| {
            let mut next = fields(value);
            sealer.seal_fields(&mut next, Some(&first))?;
            let lines = next[of].as_array().unwrap().iter();
            Ok::<_, Error>(
                lines.map(|line| open_value(&keys, "a", &line["pin"]).unwrap()).collect::<Vec<_>>(),
            )
        };
        let swapped = json!({"lines": [hidden("c"), hidden("a"), hidden("b")]});
        assert_eq!(pins(swapped, "lines").unwrap(), [3, 1, 2]);
        assert_eq!(pins(json!({"lines": [hidden("b")]}), "lines").unwrap(), [2]);
        let renamed = json!({"lines": [hidden("a"), hidden("new"), hidden("c")]});
        assert_eq!(pins(renamed, "lines").unwrap(), [1, 2, 3]);
        // It cannot be matched to an earlier element.
        assert!(pins(json!({"lines": [hidden("new"), hidden("c")]}), "lines").is_err());
        let renamed = json!({"known": [{"id": "b", "name": "new", "pin": HIDDEN}]});
        assert_eq!(pins(renamed, "known").unwrap(), [2]);
        assert!(
            pins(json!({"known": [{"id": "c", "pin": HIDDEN}, {"id": "b", "pin": 2}]}), "known")
                .is_err()
        );
    }
}
