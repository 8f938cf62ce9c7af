//! The rankings of 0.3.0. The expected orders are those of SHA-256(key, node ID), computed apart.

use fipple_cluster::{SwitchFact, SwitchLink};

use super::*;

fn id(number: u8) -> NodeId {
    NodeId::from_bytes([number; 16])
}

/// Members 1 to 4 are servers, 5 is a router, 6 is down, 7 is an edge, and 8 drains.
struct Site {
    members: Members,
    replicas: Option<BTreeSet<NodeId>>,
    full_disks: Vec<NodeId>,
}

impl Site {
    fn new() -> Self {
        let server = |number| Member {
            log_format: LOG_FORMAT,
            document_format: APPLICATIONS_FORMAT,
            is_sender: true,
            is_steward: Some(true),
            ..Member::example(id(number))
        };
        let others = [
            Member { is_sender: false, is_steward: Some(false), ..server(5) },
            Member { state: MemberState::Down, ..server(6) },
            Member { role: Role::Edge, ..server(7) },
            Member { state: MemberState::Leaving, ..server(8) },
        ];
        let all = (1..=4).map(server).chain(others).map(|member| (member.id, member)).collect();
        Self { members: Members { all }, replicas: None, full_disks: Vec::new() }
    }

    fn with_replicas(self, numbers: &[u8]) -> Self {
        Self { replicas: Some(numbers.iter().copied().map(id).collect()), ..self }
    }

    fn with_full_disks(self, numbers: &[u8]) -> Self {
        Self { full_disks: numbers.iter().copied().map(id).collect(), ..self }
    }

    fn with(mut self, number: u8, change: impl FnOnce(&mut Member)) -> Self {
        change(self.members.all.get_mut(&id(number)).unwrap());
        self
    }

    fn rank(&self, duty: Duty<'_>) -> Vec<u8> {
        let storage = |node| match self.full_disks.contains(&node) {
            true => Some(Storage::Full),
            false => Some(Storage::Healthy),
        };
        let replicas = self.replicas.as_ref();
        let ranking =
            duty.rank(&Candidates { members: &self.members, replicas, storage: &storage });
        ranking.iter().map(|node| node.as_bytes()[0]).collect()
    }
}

/// A release without a log announces none of this.
fn make_old(member: &mut Member) {
    *member = Member::example(member.id);
}

#[test]
fn delivery_goes_by_the_accounts_hash_and_full_disks_come_last() {
    let duty = Duty::Delivery { account: "acme" };
    assert_eq!(Site::new().rank(duty), [2, 4, 3, 1, 8]);
    assert_eq!(Site::new().with_full_disks(&[2, 3]).rank(duty), [4, 1, 8, 2, 3]);
    assert_eq!(Site::new().with_replicas(&[1, 3, 5]).rank(duty), [3, 1]);
    assert_eq!(Site::new().with(2, |member| member.log_format = 0).rank(duty), [4, 3, 1, 8]);
}

#[test]
fn a_routers_turn_at_the_outbox_passes_on_and_no_other_turn_moves() {
    let first = |site: &Site, turn| site.rank(Duty::Outbox { document: "message-1", turn })[0];
    let turns = |site: Site| Vec::from_iter((0..7).map(|turn| first(&site, turn)));
    // 0.3.0 has the turns 3, 1, 5, 8, 4, 2.
    assert_eq!(turns(Site::new()), [3, 1, 8, 8, 4, 2, 3]);
    assert_eq!(turns(Site::new().with(5, make_old)), [3, 1, 5, 8, 4, 2, 3]);
    assert_eq!(turns(Site::new().with_replicas(&[2, 5])), [2; 7]);
    let duty = Duty::Outbox { document: "message-1", turn: 1 };
    assert!(Site::new().with_replicas(&[]).rank(duty).is_empty());
}

#[test]
fn speech_goes_by_the_accounts_hash() {
    let duty = Duty::Speech { account: "acme" };
    assert_eq!(Site::new().rank(duty), [2, 5, 4, 3, 1, 8]);
    assert_eq!(Site::new().with_replicas(&[1, 4]).rank(duty), [4, 1]);
}

#[test]
fn a_steward_keeps_all_accounts_if_any_does() {
    let duty = Duty::Steward { work: "fs1" };
    assert_eq!(Site::new().rank(duty), [3, 4, 1, 8, 2]);
    assert_eq!(Site::new().with(3, make_old).rank(duty), [4, 1, 8, 2]);
    assert_eq!(Site::new().with_replicas(&[1, 2]).rank(duty), [1, 2]);
    assert_eq!(Site::new().with_replicas(&[5, 6]).rank(duty), [3, 4, 1, 8, 2]);
}

#[test]
fn a_router_looks_for_notices_last_unless_a_release_cannot_tell() {
    assert_eq!(Site::new().rank(Duty::Notices), [1, 2, 3, 4, 8, 5]);
    assert_eq!(Site::new().with_replicas(&[5, 8]).rank(Duty::Notices), [8, 5, 1, 2, 3, 4]);
    assert_eq!(Site::new().with(1, make_old).rank(Duty::Notices), [2, 3, 4, 8, 5]);
    let mixed = Site::new().with(2, |member| member.is_steward = None);
    assert_eq!(mixed.rank(Duty::Notices), [1, 2, 3, 4, 5, 8]);
}

#[test]
fn audio_goes_by_its_hash_and_to_a_second_zone() {
    let read = Duty::Audio { hash: "f00d" };
    let store = Duty::NewAudio { hash: "f00d" };
    let zones = || Site::new().with(1, |member| member.zone = "east".to_owned());
    assert_eq!(Site::new().rank(read), [8, 3, 4, 2, 1, 5]);
    assert_eq!(zones().with_full_disks(&[8]).rank(read), [8, 1, 3, 4, 2, 5]);
    assert_eq!(zones().with_full_disks(&[8]).rank(store), [3, 1, 4, 2, 5]);
    assert_eq!(zones().with_full_disks(&[1, 2, 3, 4, 5, 8]).rank(store), [8, 1, 3, 4, 2, 5]);
}

#[test]
fn pivots_go_by_id_and_full_disks_come_last() {
    assert_eq!(Site::new().rank(Duty::Pivots), [1, 2, 3, 4, 8]);
    assert_eq!(Site::new().with_replicas(&[2, 5]).rank(Duty::Pivots), [2]);
    assert_eq!(Site::new().with_full_disks(&[1]).rank(Duty::Pivots), [2, 3, 4, 8, 1]);
    let earlier = Site::new().with(1, |member| member.document_format = APPLICATIONS_FORMAT - 1);
    assert_eq!(earlier.rank(Duty::Pivots), [2, 3, 4, 8]);
}

#[test]
fn lookups_go_to_the_healthy_member_nearest_to_the_switch() {
    let linked = |link| {
        move |member: &mut Member| {
            member.switches.push(SwitchFact {
                name: "fs1".to_owned(),
                zone: String::new(),
                address: String::new(),
                link,
                fence: None,
                trouble: None,
                run: None,
                restarted_at_ms: None,
                health: None,
                is_held_apart: None,
            });
        }
    };
    let first = |site: Site| site.rank(Duty::Directory { switch: "fs1" }).first().copied();
    let site =
        || Site::new().with(1, linked(SwitchLink::Attached)).with(2, linked(SwitchLink::Standby));
    assert_eq!(first(Site::new()), Some(5));
    assert_eq!(first(site().with_replicas(&[4])), Some(1));
    assert_eq!(first(site().with_full_disks(&[1])), Some(2));
    assert_eq!(first(site().with_full_disks(&[1, 2]).with_replicas(&[3, 4])), Some(4));
    assert_eq!(first(site().with_full_disks(&[1, 2]).with_replicas(&[1])), None);
}

#[test]
fn a_backup_needs_all_accounts_more_than_a_disk_or_the_preferred_node() {
    let preferred = id(3).to_string();
    let duty = Duty::Backup { preferred: &preferred };
    assert_eq!(Site::new().rank(duty), [3, 1, 2, 4, 5]);
    assert_eq!(Site::new().with_full_disks(&[3]).rank(duty), [1, 2, 4, 5, 3]);
    assert_eq!(Site::new().with_full_disks(&[4]).with_replicas(&[4]).rank(duty), [4, 3, 1, 2, 5]);
}

#[test]
fn certificates_and_unique_values_go_to_members_that_stay_and_can_store() {
    assert_eq!(Site::new().with_full_disks(&[1]).rank(Duty::Certificate), [2, 3, 4, 5]);
    let site = || Site::new().with_replicas(&[1, 2, 8]);
    assert_eq!(site().with_full_disks(&[1]).rank(Duty::UniqueValues), [2]);
    assert_eq!(site().with_full_disks(&[1, 2]).rank(Duty::UniqueValues), [1, 2]);
}
