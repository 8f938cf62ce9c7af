//! Which databases concern a member.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use fipple_cluster::planted::{Bugs, Planted};
use fipple_cluster::{DOCUMENT_FORMAT, Members, Registry, Role, Standing};
use fipple_crdt::{Part, Selection, Store};
use fipple_protocol::NodeId;
use serde_json::{Map, Value, json};

use super::CLUSTER_DATABASE;
use super::compat::{AUDIO_FIELD, FORMAT_DOCUMENT, FORMAT_FIELD};
use super::schema::{OPERATORS_DATABASE, PAYMENT_DOCUMENT};

/// The name prefix of the documents in the cluster's database that list the zones that need a
/// database.
pub(super) const ABOUT_DATABASE: &str = "database.";

/// The name prefix of the documents in the cluster's database that describe a member.
pub(super) const MEMBER_DOCUMENT: &str = "member.";

/// The field of the document about a member that says what it keeps, if not all.
pub(super) const KEEPS_FIELD: &str = "keeps";

/// The name prefix of the documents in the cluster's database that record a member's revocation.
/// Only full members may write them: an edge could otherwise end everybody's sessions.
pub(super) const REVOCATION_DOCUMENT: &str = "revocation.";

/// Their field with a random text, which becomes part of the salt of all sessions.
pub(super) const SALT_FIELD: &str = "salt";

/// The document of the cluster's database that is about this member, and that it may write whatever
/// its role.
pub fn document_of(member: NodeId) -> String {
    format!("{MEMBER_DOCUMENT}{member}")
}

/// The member that a document of the cluster's database is about.
fn member_of(document: &str) -> Option<NodeId> {
    document.strip_prefix(MEMBER_DOCUMENT)?.parse().ok()
}

/// The database that a document of the cluster's is about, if it is about one.
pub fn subject_of(document: &str) -> Option<&str> {
    document.strip_prefix(ABOUT_DATABASE)
}

/// Which databases a full member keeps beside the cluster's own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Kept {
    /// All that there are.
    #[default]
    All,
    /// Those that this zone needs.
    Zone(String),
    /// These.
    Named(BTreeSet<String>),
    /// These, and parts of others. An edge keeps all of each database that its zone needs, except
    /// those listed as parts.
    Parts {
        /// The databases that are kept whole.
        whole: BTreeSet<String>,
        /// The parts that are kept of other databases.
        parts: BTreeMap<String, Part>,
    },
}

/// How much a member keeps of a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent<'a> {
    Nothing,
    Part(&'a Part),
    Whole,
}

impl Kept {
    /// The value for the field in the member's document.
    pub(super) fn to_field(&self) -> Value {
        match self {
            Self::All => Value::Null,
            Self::Zone(zone) => json!({ "zone": zone }),
            Self::Named(databases) => json!({ "databases": databases }),
            Self::Parts { whole, parts } => {
                let texts = |part: &Part| part.selections().map(Selection::to_string).collect();
                let parts = parts.iter().map(|(database, part)| (database, texts(part)));
                let parts: BTreeMap<_, Vec<_>> = parts.collect();
                json!({ "databases": whole, "parts": parts })
            }
        }
    }

    /// Parses the field of a member's document; all databases if it is invalid.
    fn of_field(field: &Value) -> Self {
        let databases = || texts(&field["databases"]);
        match (field["zone"].as_str(), field["databases"].as_array(), field["parts"].as_object()) {
            (Some(zone), ..) => Self::Zone(zone.to_owned()),
            (None, _, Some(parts)) => {
                let part = |list| texts(list).iter().map(|text| Selection::from(&**text)).collect();
                let parts = parts.iter().map(|(database, list)| (database.clone(), part(list)));
                Self::Parts { whole: databases(), parts: parts.collect() }
            }
            (None, Some(_), None) => Self::Named(databases()),
            (None, None, None) => Self::All,
        }
    }

    /// The same with whole databases instead of parts, which members that use the format before
    /// automerge do not support.
    pub(super) fn without_parts(self) -> Self {
        match self {
            Self::Parts { whole, parts } => {
                Self::Named(whole.into_iter().chain(parts.into_keys()).collect())
            }
            other => other,
        }
    }

    fn part_of(&self, database: &str) -> Option<&Part> {
        match self {
            Self::Parts { parts, .. } => parts.get(database),
            _ => None,
        }
    }
}

fn texts(list: &Value) -> BTreeSet<String> {
    let elements = list.as_array().into_iter().flatten();
    elements.filter_map(|element| Some(element.as_str()?.to_owned())).collect()
}

/// What the documents of the cluster's database say about who keeps what.
#[derive(Clone, Debug, Default)]
pub(super) struct Said {
    /// The zones that need each database.
    pub(super) zones: BTreeMap<String, BTreeSet<String>>,
    /// Other zones that needed it recently. Their full members keep sharing their changes, because
    /// no other member may have them yet.
    pub(super) former_zones: BTreeMap<String, BTreeSet<String>>,
    /// The databases of members that do not keep all.
    kept: BTreeMap<NodeId, Kept>,
    /// The parts of the sessions' salt, by the documents that they are from.
    salts: BTreeMap<String, String>,
    /// Whether automerge merges documents from now on.
    merges: bool,
    pub(super) has_audio_files: bool,
}

impl Said {
    /// Reads the current state from the documents.
    pub(super) fn read(store: &Store) -> Result<Self, fipple_crdt::Error> {
        let mut said = Self::default();
        let format = store.get(CLUSTER_DATABASE, FORMAT_DOCUMENT)?;
        said.hear(FORMAT_DOCUMENT, format.map(|entry| entry.fields()).as_ref());
        for beginning in [ABOUT_DATABASE, MEMBER_DOCUMENT, REVOCATION_DOCUMENT] {
            let mut after = beginning.to_owned();
            loop {
                let page = store.list(CLUSTER_DATABASE, Some(&after), usize::MAX)?;
                let concerned =
                    page.iter().take_while(|entry| entry.document.starts_with(beginning));
                concerned.for_each(|entry| said.hear(&entry.document, Some(&entry.fields())));
                match page.last() {
                    Some(last) if last.document.starts_with(beginning) => {
                        after.clone_from(&last.document)
                    }
                    _ => break,
                }
            }
        }
        Ok(said)
    }

    /// Whether automerge merges documents from now on.
    pub(super) fn merges(&self) -> bool {
        self.merges
    }

    /// The databases that a zone needs, or that a member keeps by name.
    pub(super) fn kept_apart(&self) -> impl Iterator<Item = &String> {
        let named = self.kept.values().filter_map(|kept| match kept {
            Kept::Named(whole) | Kept::Parts { whole, .. } => Some(whole),
            Kept::All | Kept::Zone(_) => None,
        });
        let zoned = self.zones.iter().filter(|(_, zones)| !zones.is_empty());
        zoned.map(|(database, _)| database).chain(named.flatten())
    }

    /// Whether some database is needed in a zone.
    pub(super) fn needs_any_in(&self, zone: &str) -> bool {
        self.zones.values().any(|zones| zones.contains(zone))
    }

    /// See [`Documents::session_salt`](super::Documents::session_salt).
    pub(super) fn session_salt(&self) -> String {
        self.salts.values().map(String::as_str).collect()
    }

    /// Whether a document affects this state.
    pub(super) fn is_in(document: &str) -> bool {
        let beginnings = [ABOUT_DATABASE, MEMBER_DOCUMENT, REVOCATION_DOCUMENT];
        document == FORMAT_DOCUMENT
            || beginnings.iter().any(|beginning| document.starts_with(beginning))
    }

    /// Applies a document's current fields; none if it was deleted.
    pub(super) fn hear(&mut self, document: &str, fields: Option<&Map<String, Value>>) {
        let field = |name: &str| fields.and_then(|fields| fields.get(name)).unwrap_or(&Value::Null);
        if let Some(database) = subject_of(document) {
            let zones = texts(field("zones"));
            let mut former = self.former_zones.remove(database).unwrap_or_default();
            former.extend(self.zones.remove(database).unwrap_or_default());
            former.retain(|zone| !zones.contains(zone));
            if fields.is_some() {
                self.zones.insert(database.to_owned(), zones);
                if !former.is_empty() {
                    self.former_zones.insert(database.to_owned(), former);
                }
            }
        } else if let Some(member) = member_of(document) {
            self.kept.remove(&member);
            let kept = Kept::of_field(field(KEEPS_FIELD));
            if kept != Kept::All {
                self.kept.insert(member, kept);
            }
        } else if document.starts_with(REVOCATION_DOCUMENT) {
            self.salts.remove(document);
            if let Some(salt) = field(SALT_FIELD).as_str() {
                self.salts.insert(document.to_owned(), salt.to_owned());
            }
        } else if document == FORMAT_DOCUMENT {
            // There is no way back: documents in the new format exist.
            self.merges |= field(FORMAT_FIELD).as_u64() >= Some(DOCUMENT_FORMAT.into());
            self.has_audio_files |= field(AUDIO_FIELD).as_bool() == Some(true);
        }
    }
}

/// Which member keeps which databases. A member receives no other database, and its changes to any
/// other are rejected.
///
/// All members keep the cluster's own database. A full member keeps all others too, unless its own
/// document says otherwise; an edge keeps those that its zone needs.
#[derive(Clone, Debug, Default)]
pub(super) struct Scope {
    registry: Arc<Registry>,
    /// The zones of the edges.
    edges: BTreeMap<NodeId, String>,
    said: Arc<Said>,
    bugs: Bugs,
}

impl Scope {
    pub(super) fn new(registry: Arc<Registry>, members: &Members, said: Arc<Said>) -> Self {
        let edges = registry.members().filter(|(_, member)| member.role == Role::Edge).filter_map(
            |(id, enrolled)| {
                // If its token did not fix the zone, the edge reports its own.
                let zone = enrolled.zone.as_ref().or_else(|| Some(&members.all.get(&id)?.zone))?;
                Some((id, zone.clone()))
            },
        );
        let edges = edges.collect();
        Self { registry, edges, said, bugs: Bugs::default() }
    }

    pub(super) fn registry(&self) -> &Registry {
        &self.registry
    }

    /// How much a member keeps of this database.
    pub(super) fn extent(&self, member: NodeId, database: &str) -> Extent<'_> {
        let is_clusters = database == CLUSTER_DATABASE;
        match self.registry.standing(member) {
            Standing::Enrolled(_) if is_clusters => Extent::Whole,
            Standing::Enrolled(Role::Full) => self.extent_in(self.kept_by(member), database),
            Standing::Enrolled(Role::Edge) if self.is_of_its_zone(member, database) => {
                self.kept_by(member).part_of(database).map_or(Extent::Whole, Extent::Part)
            }
            _ => Extent::Nothing,
        }
    }

    /// Whether a member keeps anything of this database.
    pub(super) fn keeps(&self, member: NodeId, database: &str) -> bool {
        self.extent(member, database) != Extent::Nothing
    }

    /// Whether a member keeps all documents of this database.
    pub(super) fn keeps_all(&self, member: NodeId, database: &str) -> bool {
        self.extent(member, database) == Extent::Whole
    }

    /// Whether two members compare what they have of a database. If they keep different parts, both
    /// do so with members that keep all of it.
    pub(super) fn is_shared(&self, members: [NodeId; 2], database: &str) -> bool {
        let extent = |member| match self.has_kept(member, database) {
            true => Extent::Whole,
            false => self.extent(member, database),
        };
        match members.map(extent) {
            [Extent::Nothing, _] | [_, Extent::Nothing] => false,
            [Extent::Part(one), Extent::Part(other)] => one == other,
            _ => true,
        }
    }

    /// Whether a full member kept all documents of this database until they moved to other zones.
    pub(super) fn has_kept(&self, member: NodeId, database: &str) -> bool {
        let Kept::Zone(zone) = self.kept_by(member) else { return false };
        let is_former =
            self.said.former_zones.get(database).is_some_and(|zones| zones.contains(zone));
        is_former && self.registry.standing(member) == Standing::Enrolled(Role::Full)
    }

    /// What a member says that it keeps.
    pub(super) fn kept_by(&self, member: NodeId) -> &Kept {
        self.said.kept.get(&member).unwrap_or(&Kept::All)
    }

    /// The databases among which a member's are, besides the cluster's and the operators'. None if
    /// it keeps all that there are.
    pub(super) fn bounded_databases(&self, member: NodeId) -> Option<impl Iterator<Item = &str>> {
        let kept = self.kept_by(member);
        let parts = match kept {
            Kept::Parts { parts, .. } => Some(parts.keys()),
            _ => None,
        };
        let is_edge = self.registry.standing(member) == Standing::Enrolled(Role::Edge);
        let names = self.said.kept_apart().chain(parts.into_iter().flatten());
        (is_edge || *kept != Kept::All).then_some(names.map(String::as_str))
    }

    /// How much this is of a database.
    pub(super) fn extent_in<'a>(&self, kept: &'a Kept, database: &str) -> Extent<'a> {
        let is_whole = match kept {
            _ if database == OPERATORS_DATABASE => true,
            Kept::All => true,
            Kept::Zone(zone) => {
                self.said.zones.get(database).is_some_and(|zones| zones.contains(zone))
            }
            Kept::Named(databases) => databases.contains(database),
            Kept::Parts { whole, .. } => whole.contains(database),
        };
        match kept.part_of(database) {
            _ if is_whole => Extent::Whole,
            Some(part) => Extent::Part(part),
            None => Extent::Nothing,
        }
    }

    /// Whether a member may write a document: a full one any, an edge those of its zone and the one
    /// about itself. A stolen edge could print money with a payment.
    pub(super) fn permits(&self, author: NodeId, database: &str, document: &str) -> bool {
        match self.registry.standing(author) {
            Standing::Enrolled(Role::Full) => true,
            Standing::Enrolled(Role::Edge) => {
                let is_about_author =
                    database == CLUSTER_DATABASE && document == document_of(author);
                is_about_author
                    || self.is_of_its_zone(author, database) && !self.is_payment(document)
            }
            Standing::Excluded(_) | Standing::Unknown => false,
        }
    }

    pub(super) fn with_bugs(self, bugs: Bugs) -> Self {
        Self { bugs, ..self }
    }

    fn is_payment(&self, document: &str) -> bool {
        document.starts_with(PAYMENT_DOCUMENT) && !self.bugs.has(Planted::TrustsEdges)
    }

    /// Every edge with every database that is needed in its zone.
    pub(super) fn databases_of_edges(&self) -> impl Iterator<Item = (NodeId, &str)> {
        let databases = move |edge| {
            self.said.zones.keys().filter(move |database| self.is_of_its_zone(edge, database))
        };
        self.edges
            .keys()
            .flat_map(move |edge| databases(*edge).map(move |database| (*edge, database.as_str())))
    }

    /// Whether a database is needed in the zone of an edge.
    pub(super) fn is_of_its_zone(&self, edge: NodeId, database: &str) -> bool {
        let zone = self.edges.get(&edge).filter(|_| database != OPERATORS_DATABASE);
        zone.is_some_and(|zone| {
            self.said.zones.get(database).is_some_and(|zones| zones.contains(zone))
        })
    }
}

#[cfg(test)]
mod tests {
    use fipple_cluster::node_id;

    use super::*;
    use crate::documents::tests::{create, signer};

    /// The state that results from these documents, each given by name and fields.
    fn said(documents: &[(String, Value)]) -> Arc<Said> {
        let store = Store::in_memory(super::super::schema::SCHEMA).unwrap();
        for (name, fields) in documents {
            create(&store, &signer(1), CLUSTER_DATABASE, name, fields.clone());
        }
        Arc::new(Said::read(&store).unwrap())
    }

    #[test]
    fn each_member_keeps_what_it_should() {
        let keys = [[1; 32], [2; 32], [3; 32], [4; 32], [5; 32], [6; 32]];
        let [full, edge, of_zone, listed, partial, stranger] = keys.map(|key| node_id(&key));
        let roles = [Role::Full, Role::Edge, Role::Full, Role::Full, Role::Full];
        let parts = |names: &[&str]| {
            Kept::of_names(names.iter().map(|name| (*name).to_owned()).collect(), "").unwrap()
        };
        let enrolled: Vec<_> = keys.into_iter().zip(roles).collect();
        let said = said(&[
            ("database.account.1".into(), json!({"zones": ["west"]})),
            ("database.account.2".into(), json!({"zones": ["east"]})),
            (document_of(of_zone), json!({"keeps": Kept::Zone("east".into()).to_field()})),
            (
                document_of(listed),
                json!({"keeps": Kept::Named(["account.3".into()].into()).to_field()}),
            ),
            (document_of(partial), json!({"keeps": parts(&["account.1 desk"]).to_field()})),
            (document_of(edge), json!({"keeps": parts(&["account.1 site=west"]).to_field()})),
            ("zebra".into(), json!({"zones": ["west"]})),
        ]);
        let mut scope = Scope::new(Arc::new(Registry::of(&enrolled)), &Members::default(), said);
        scope.edges.insert(edge, "west".into());
        let kept = |member| {
            [CLUSTER_DATABASE, "account.1", "account.2", "account.3"]
                .map(|one| scope.keeps(member, one))
        };
        assert_eq!(kept(full), [true, true, true, true]);
        assert_eq!(kept(edge), [true, true, false, false]);
        assert_eq!(kept(of_zone), [true, false, true, false]);
        assert_eq!(kept(listed), [true, false, false, true]);
        assert_eq!(kept(partial), [true, true, false, false]);
        assert_eq!(kept(stranger), [false, false, false, false]);
        let has_all = |member| scope.keeps_all(member, "account.1");
        assert_eq!([full, edge, partial].map(has_all), [true, false, false]);
        let shared = |one, other| scope.is_shared([one, other], "account.1");
        assert!(shared(full, partial) && shared(edge, full) && shared(edge, edge));
        assert!(!shared(partial, edge) && !shared(full, listed), "they have different parts");
        let databases: Vec<_> = scope.databases_of_edges().collect();
        assert_eq!(databases, [(edge, "account.1")]);
        assert!(
            scope.permits(edge, "account.1", "desk") && scope.permits(listed, "account.1", "desk")
        );
        assert!(
            !scope.permits(edge, "account.2", "desk")
                && !scope.permits(edge, "account.1", "payment-1")
                && !scope.permits(edge, CLUSTER_DATABASE, "realm")
                && !scope.permits(edge, CLUSTER_DATABASE, &format!("{REVOCATION_DOCUMENT}{edge}"))
        );
    }

    #[test]
    fn a_node_that_starts_again_knows_that_the_documents_were_upgraded() {
        assert!(!said(&[]).merges());
        let format = json!({ FORMAT_FIELD: DOCUMENT_FORMAT });
        assert!(said(&[(FORMAT_DOCUMENT.to_owned(), format)]).merges());
    }

    #[test]
    fn what_is_said_no_more_counts_no_more() {
        let mut said = Said::default();
        let hear = |said: &mut Said, document: &str, fields: Value| {
            said.hear(document, fields.as_object())
        };
        hear(&mut said, "database.a", json!({"zones": ["west"]}));
        let member = document_of(node_id(&[1; 32]));
        hear(&mut said, &member, json!({"keeps": {"databases": ["a"]}}));
        assert_eq!((said.zones.len(), said.kept.len()), (1, 1));
        hear(&mut said, &member, json!({"keeps": null}));
        said.hear("database.a", None);
        assert_eq!((said.zones.len(), said.kept.len()), (0, 0));
    }
}
