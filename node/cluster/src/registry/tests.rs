//! Statements in every order, with lies among them.

use std::collections::BTreeSet;

use ring::signature::{Ed25519KeyPair, KeyPair};

use super::book::NO_ROOM;
use super::statement::StatementId;
use super::*;
use crate::identity::node_id;
use crate::registry::book::{REGISTRY_CONFIRMED_MAX, REGISTRY_STATEMENTS_MAX};

/// A node and its operator.
struct Party {
    node: Ed25519KeyPair,
    operator: Ed25519KeyPair,
}

impl Party {
    fn new(seed: u8) -> Self {
        let key = |seed| Ed25519KeyPair::from_seed_unchecked(&[seed; 32]).unwrap();
        Self { node: key(seed), operator: key(100 + seed) }
    }

    fn key(&self) -> PublicKey {
        self.node.public_key().as_ref().try_into().unwrap()
    }

    fn id(&self) -> NodeId {
        node_id(&self.key())
    }

    fn admits(&self, other: &Self, role: Role) -> Signed {
        let (node, zone, name) = (other.key(), None, String::new());
        Signed::new(&self.node, Statement::Admission { node, role, zone, name, at_ms: 1 })
    }

    fn names_operator(&self) -> Signed {
        let key = self.operator.public_key().as_ref().try_into().unwrap();
        Signed::new(&self.node, Statement::AdminKey { key, replaces: None })
    }

    fn excludes(&self, other: &Self, keeps: &[&Signed], at_ms: u64) -> Signed {
        let keeps: Vec<StatementId> = keeps.iter().map(|signed| signed.id).collect();
        let statement =
            Statement::Exclusion { node: other.id(), reason: Exclusion::Revoked, keeps, at_ms };
        Signed::new(&self.operator, statement)
    }
}

fn book(founder: &Party, statements: &[&Signed]) -> Book {
    let mut book = Book::new("lab", founder.id());
    book.merge(0, statements.iter().map(|signed| &signed.bytes));
    book
}

fn standings(book: &Book, parties: &[&Party]) -> Vec<Standing> {
    parties.iter().map(|party| book.registry().standing(party.id())).collect()
}

const FULL: Standing = Standing::Enrolled(Role::Full);
const REVOKED: Standing = Standing::Excluded(Exclusion::Revoked);

#[test]
fn whoever_a_full_member_lets_in_belongs_in_whatever_order_one_hears_of_it() {
    let [a, b, c, d, stranger] = [1, 2, 3, 4, 5].map(Party::new);
    let statements = [
        a.admits(&a, Role::Full),
        a.admits(&b, Role::Full),
        b.admits(&c, Role::Edge),
        c.admits(&d, Role::Full),
        stranger.admits(&stranger, Role::Full),
    ];
    let expected =
        [FULL, FULL, Standing::Enrolled(Role::Edge), Standing::Unknown, Standing::Unknown];
    let mut order: Vec<&Signed> = statements.iter().collect();
    let mut digests = BTreeSet::new();
    for turn in 0..order.len() {
        order.rotate_left(1);
        order.swap(0, turn);
        let book = book(&a, &order);
        assert_eq!(standings(&book, &[&a, &b, &c, &d, &stranger]), expected);
        digests.insert(book.digest());
    }
    assert_eq!(digests.len(), 1, "the same is the same");
}

#[test]
fn what_a_revoked_member_signs_later_is_void() {
    let [a, b, c, mole] = [1, 2, 3, 4].map(Party::new);
    let let_in = b.admits(&c, Role::Full);
    let known = [
        a.admits(&a, Role::Full),
        a.names_operator(),
        a.admits(&b, Role::Full),
        b.names_operator(),
        let_in.clone(),
    ];
    let revoked = a.excludes(&b, &[&let_in, &known[3]], 10);
    // With its keys somebody lets a mole in, and shuts out everybody else.
    let later = [b.admits(&mole, Role::Full), b.excludes(&a, &[], 11), b.excludes(&c, &[], 11)];
    let all: Vec<&Signed> = known.iter().chain([&revoked]).chain(&later).collect();
    let book = book(&a, &all);
    assert_eq!(standings(&book, &[&a, &b, &c, &mole]), [FULL, REVOKED, FULL, Standing::Unknown]);
}

#[test]
fn what_an_exclusion_forgot_stands_if_a_member_knew_it_before() {
    let [a, b, c, d] = [1, 2, 3, 4].map(Party::new);
    let known = [
        a.admits(&a, Role::Full),
        a.admits(&b, Role::Full),
        a.admits(&c, Role::Full),
        c.names_operator(),
    ];
    let forgotten = b.admits(&d, Role::Full);
    let mut everybody: Vec<&Signed> = known.iter().collect();
    everybody.push(&forgotten);
    // An operator at a site that was cut off excludes b, of whose guest nobody has heard there.
    let revoked = c.excludes(&b, &[], 10);
    let mut book = book(&a, &everybody);
    book.merge(20, [&revoked.bytes]);
    assert_eq!(standings(&book, &[&b, &d]), [REVOKED, Standing::Unknown]);
    let confirmations = book.to_confirm(&a.node);
    book.merge(21, confirmations.iter().map(|signed| &signed.bytes));
    assert_eq!(standings(&book, &[&b, &d]), [REVOKED, FULL]);
    assert_eq!(book.to_confirm(&a.node), [], "once is enough");

    // One that came only after the exclusion is confirmed by nobody.
    let late = b.admits(&Party::new(9), Role::Full);
    book.merge(22, [&late.bytes]);
    assert_eq!(book.to_confirm(&a.node), []);
}

#[test]
fn whoever_is_excluded_cannot_strike_back() {
    let [a, b, c, mole] = [1, 2, 3, 4].map(Party::new);
    let known = [
        a.admits(&a, Role::Full),
        a.admits(&b, Role::Full),
        b.admits(&c, Role::Full),
        b.names_operator(),
        c.names_operator(),
    ];
    let mut everybody = book(&a, &known.iter().collect::<Vec<_>>());
    // The younger revokes the elder, whose keys are in other hands, and somebody else hears of it.
    let revoked = c.excludes(&b, &[&known[2], &known[3]], 10);
    everybody.merge(10, [&revoked.bytes]);
    let confirmed = everybody.to_confirm(&a.node);
    assert_eq!(confirmed.len(), 1);
    everybody.merge(11, confirmed.iter().map(|signed| &signed.bytes));
    // With these keys somebody claims to have been first, and lets a mole in who does the same.
    let revenge = [b.excludes(&c, &[], 0), b.admits(&mole, Role::Full), mole.names_operator()];
    let all: Vec<&Signed> =
        known.iter().chain(&revenge).chain([&revoked]).chain(&confirmed).collect();
    let refused = everybody.merge(12, revenge.iter().map(|signed| &signed.bytes)).refused.len();
    assert_eq!(refused, revenge.len());
    let expected = [FULL, REVOKED, FULL, Standing::Unknown];
    assert_eq!(standings(&everybody, &[&a, &b, &c, &mole]), expected);
    // Nor does it help to reach somebody first who was away, once that one hears the others.
    let away = book(&a, &all);
    assert_eq!(standings(&away, &[&a, &b, &mole]), [FULL, REVOKED, Standing::Unknown]);
}

#[test]
fn neither_an_edge_nor_a_former_member_fills_the_book() {
    let [a, edge, former] = [1, 2, 3].map(Party::new);
    let known =
        [a.admits(&a, Role::Full), a.admits(&edge, Role::Edge), a.admits(&former, Role::Full)];
    let mut book = book(&a, &known.iter().collect::<Vec<_>>());
    book.merge(1, [&a.names_operator().bytes]);
    book.merge(1, [&a.excludes(&former, &[], 1).bytes]);
    let digest = book.digest();
    for party in [&edge, &former] {
        let flood = (10..150).map(|seed| party.admits(&Party::new(seed), Role::Full));
        let flood = flood.chain([party.names_operator(), party.excludes(&a, &[], 0)]);
        let merged = book.merge(2, flood.map(|signed| signed.bytes));
        assert_eq!((merged.news.len(), merged.refused.len()), (0, 142));
    }
    assert_eq!(book.digest(), digest);
    // An edge can still leave, once.
    let farewell = |at_ms| {
        let (node, reason, keeps) = (edge.id(), Exclusion::Left, Vec::new());
        Signed::new(&edge.node, Statement::Exclusion { node, reason, keeps, at_ms }).bytes
    };
    assert_eq!(book.merge(3, [farewell(3)]).news.len(), 1);
    assert_eq!(book.merge(3, [farewell(4)]).news.len(), 0);
    assert_eq!(standings(&book, &[&edge]), [Standing::Excluded(Exclusion::Left)]);
}

#[test]
fn a_statement_is_the_same_however_somebody_writes_it() {
    let [a, b] = [1, 2].map(Party::new);
    let mut book = book(&a, &[&a.admits(&a, Role::Full)]);
    let admission = a.admits(&b, Role::Full);
    let variants = (0..100).map(|length| [&admission.bytes[..], &vec![0; length]].concat());
    assert_eq!(book.merge(0, variants).news, [admission.bytes]);
}

#[test]
fn whoever_brings_a_forged_statement_is_heard_no_further() {
    let [a, b, c] = [1, 2, 3].map(Party::new);
    let mut book = book(&a, &[&a.admits(&a, Role::Full)]);
    let mut forged = a.admits(&b, Role::Full).bytes;
    *forged.last_mut().unwrap() ^= 1;
    let merged = book.merge(0, [forged, a.admits(&c, Role::Full).bytes]);
    assert_eq!((merged.news.len(), merged.refused.len()), (0, 1));
    assert_eq!(book.merge(0, [a.admits(&c, Role::Full).bytes]).news.len(), 1);
}

#[test]
fn of_two_that_exclude_each_other_the_elder_prevails() {
    let [a, b, c] = [1, 2, 3].map(Party::new);
    let statements = [
        a.admits(&a, Role::Full),
        a.admits(&b, Role::Full),
        b.admits(&c, Role::Full),
        b.names_operator(),
        c.names_operator(),
        b.excludes(&c, &[], 1),
        c.excludes(&b, &[], 1),
    ];
    let book = book(&a, &statements.iter().collect::<Vec<_>>());
    assert_eq!(standings(&book, &[&a, &b, &c]), [FULL, FULL, REVOKED]);
}

#[test]
fn a_replaced_admin_key_decides_nothing_more_and_what_it_decided_stands() {
    let [a, b, c, d] = [1, 2, 3, 4].map(Party::new);
    let known = [
        a.admits(&a, Role::Full),
        a.admits(&b, Role::Full),
        a.admits(&c, Role::Full),
        a.admits(&d, Role::Full),
        a.names_operator(),
        a.excludes(&b, &[], 1),
    ];
    let mut book = book(&a, &known.iter().collect::<Vec<_>>());
    let old_key = a.operator.public_key().as_ref().try_into().unwrap();
    assert_eq!(book.operator_statement(a.id(), old_key), None, "it has stated that");
    let new_key = [9; 32];
    let statement = book.operator_statement(a.id(), new_key).unwrap();
    book.merge(2, [Signed::new(&a.node, statement).bytes]);
    assert_eq!(book.operator_statement(a.id(), new_key), None);
    // Somebody has found the old key.
    let merged = book.merge(3, [a.excludes(&c, &[], 0).bytes]);
    assert_eq!(merged.news.len(), 0);
    assert_eq!(standings(&book, &[&a, &b, &c, &d]), [FULL, REVOKED, FULL, FULL]);
    // A node that receives it all in another order reaches the same result.
    let mut newcomer = Book::new("lab", a.id());
    newcomer.merge(4, [a.excludes(&c, &[], 0).bytes]);
    newcomer.merge(4, book.all());
    assert_eq!(standings(&newcomer, &[&a, &b, &c, &d]), [FULL, REVOKED, FULL, FULL]);
    // The operator may take the old key back.
    let statement = book.operator_statement(a.id(), old_key).unwrap();
    book.merge(5, [Signed::new(&a.node, statement).bytes]);
    book.merge(6, [a.excludes(&d, &[], 6).bytes]);
    assert_eq!(standings(&book, &[&b, &c, &d]), [REVOKED, FULL, REVOKED]);
}

#[test]
fn an_edge_and_a_node_without_its_operator_exclude_nobody() {
    let [a, edge, c] = [1, 2, 3].map(Party::new);
    let by_node = {
        let statement = Statement::Exclusion {
            node: a.id(),
            reason: Exclusion::Revoked,
            keeps: Vec::new(),
            at_ms: 1,
        };
        Signed::new(&c.node, statement)
    };
    let leaves = {
        let statement = Statement::Exclusion {
            node: c.id(),
            reason: Exclusion::Left,
            keeps: Vec::new(),
            at_ms: 1,
        };
        Signed::new(&c.node, statement)
    };
    let statements = [
        a.admits(&a, Role::Full),
        a.admits(&edge, Role::Edge),
        a.admits(&c, Role::Full),
        edge.names_operator(),
        edge.excludes(&a, &[], 1),
        by_node,
        leaves,
    ];
    let book = book(&a, &statements.iter().collect::<Vec<_>>());
    let expected = [FULL, Standing::Enrolled(Role::Edge), Standing::Excluded(Exclusion::Left)];
    assert_eq!(standings(&book, &[&a, &edge, &c]), expected);
}

#[test]
fn credentials_are_enough_for_whoever_knows_only_the_founder() {
    let [a, b, c, d] = [1, 2, 3, 4].map(Party::new);
    let statements = [
        a.admits(&a, Role::Full),
        a.admits(&b, Role::Full),
        b.admits(&c, Role::Edge),
        b.admits(&d, Role::Full),
        a.names_operator(),
        a.excludes(&d, &[], 1),
    ];
    let whole = book(&a, &statements.iter().collect::<Vec<_>>());
    for (party, standing) in [(&c, Standing::Enrolled(Role::Edge)), (&d, REVOKED)] {
        let credentials = whole.credentials(party.id());
        assert!(credentials.len() < statements.len());
        let mut stranger = Book::new("lab", a.id());
        stranger.merge(0, &credentials);
        assert_eq!(stranger.registry().standing(party.id()), standing);
    }
}

fn farewell(party: &Party, book: &Book, at_ms: u64) -> Signed {
    let (node, keeps) = (party.id(), book.kept_of(party.id()));
    Signed::new(&party.node, Statement::Exclusion { node, reason: Exclusion::Left, keeps, at_ms })
}

#[test]
fn those_whom_a_member_let_in_belong_on_when_it_has_left() {
    let [a, b, c, d] = [1, 2, 3, 4].map(Party::new);
    let known = [a.admits(&a, Role::Full), a.admits(&b, Role::Full), a.admits(&c, Role::Full)];
    let mut away = book(&a, &known.iter().collect::<Vec<_>>());
    let mut present = book(&a, &known.iter().collect::<Vec<_>>());
    present.merge(1, [farewell(&a, &present, 1).bytes]);
    let confirmations = present.to_confirm(&b.node);
    present.merge(2, confirmations.iter().map(|signed| &signed.bytes));
    assert_eq!(present.to_confirm(&c.node), [], "one is enough");
    // Somebody joins, and somebody comes back who has not heard of it.
    present.merge(3, [b.admits(&d, Role::Full).bytes]);
    let mut newcomer = Book::new("lab", a.id());
    newcomer.merge(3, present.all());
    away.merge(3, present.all());
    let expected = [Standing::Excluded(Exclusion::Left), FULL, FULL, FULL];
    for book in [&present, &newcomer, &away] {
        assert_eq!(standings(book, &[&a, &b, &c, &d]), expected);
        assert_eq!(book.digest(), present.digest());
    }
}

#[test]
fn an_edge_says_once_that_it_leaves_however_often_it_says_so() {
    let [a, edge] = [1, 2].map(Party::new);
    let mut book = book(&a, &[&a.admits(&a, Role::Full), &a.admits(&edge, Role::Edge)]);
    let farewells: Vec<_> = (0..100).map(|at_ms| farewell(&edge, &book, at_ms).bytes).collect();
    let merged = book.merge(1, farewells);
    assert_eq!((merged.news.len(), merged.refused.len()), (1, 99));
}

#[test]
fn a_member_that_has_filled_the_book_can_be_excluded_and_leaves_room() {
    let [a, b, thief] = [1, 2, 3].map(Party::new);
    let known = [a.admits(&a, Role::Full), a.names_operator(), a.admits(&thief, Role::Full)];
    let mut book = book(&a, &known.iter().collect::<Vec<_>>());
    let guest = thief.admits(&b, Role::Full);
    book.merge(1, [&guest.bytes]);
    let flood = (0..REGISTRY_STATEMENTS_MAX as u64).map(|number| {
        let mut node = [0; 32];
        node[..8].copy_from_slice(&number.to_be_bytes());
        let admission = Statement::Admission {
            node,
            role: Role::Edge,
            zone: None,
            name: String::new(),
            at_ms: 1,
        };
        Signed::new(&thief.node, admission).bytes
    });
    book.merge(2, flood);
    let newcomer = a.admits(&Party::new(4), Role::Full);
    assert_eq!(book.merge(3, [&newcomer.bytes]).refused, [NO_ROOM]);
    assert_eq!(book.most_talkative(), Some(thief.id()));

    let (node, keeps) = (thief.id(), book.kept_of(thief.id()));
    assert!(keeps.contains(&guest.id), "what it stated first");
    let revoked = Statement::Exclusion { node, reason: Exclusion::Revoked, keeps, at_ms: 3 };
    assert_eq!(book.merge(3, [Signed::new(&a.operator, revoked).bytes]).refused, [""; 0]);
    assert_eq!(standings(&book, &[&a, &b, &thief]), [FULL, FULL, REVOKED]);
    assert_eq!(book.merge(4, [&newcomer.bytes]).refused, [""; 0]);
    assert!(book.to_confirm(&b.node).len() <= 1 + REGISTRY_CONFIRMED_MAX);
}
