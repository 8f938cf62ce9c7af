//! Members that are up, but reach each other neither directly nor through a relay.

use fipple_base::message;
use fipple_base::message::Message;
use fipple_cluster::{Member, Members, Path};

use super::Notice;

/// One notice for all such pairs, because one firewall rule can separate many.
pub(super) fn finding(members: &Members) -> Option<Notice> {
    let pairs = members.pairs_with(Path::Blocked);
    let ((one, other), more) = pairs.split_first()?;
    let title = match more.len() {
        0 => message!("There is no path between {0} and {1}", one.name, other.name),
        more => message!(
            "There is no path between {0} and {1}, and between {2} more pairs of nodes",
            one.name,
            other.name,
            more
        ),
    };
    let remedy = message!(
        "Let {0} and {1} reach each other, or the same full member. `fipple members` lists all \
         paths.",
        with_port(one),
        with_port(other)
    );
    let effect = "On these nodes, exports and backups are incomplete, and recordings may not play.";
    Some(Notice::new("no_path", title, effect, remedy))
}

/// An edge behind NAT has no port to open.
fn with_port(member: &Member) -> Message {
    match member.address.as_ref().and_then(|address| address.rsplit_once(':')) {
        Some((_, port)) => message!("{0} (port {1}/udp)", member.name, port),
        None => Message::literal(&member.name),
    }
}

#[cfg(test)]
mod tests {
    use fipple_cluster::MemberState::{Alive, Down};
    use fipple_cluster::Paths;
    use fipple_pbx::catalog::examples::{id, member, members};

    use super::*;

    #[test]
    fn a_blocked_pair_is_named_with_its_ports_unless_one_of_them_is_down() {
        let notice = |path, state| {
            let paths = Some(Paths::of(&[(id(2), path), (id(3), Path::Direct)]));
            let one = Member { paths, address: None, ..member(1, Alive, &[]) };
            let address = Some("[2001:db8::2]:7400".into());
            finding(&members([one, Member { address, ..member(2, state, &[]) }]))
        };
        let blocked = notice(Path::Blocked, Alive).unwrap();
        assert_eq!(blocked.title, "There is no path between n1 and n2");
        assert!(blocked.remedy.starts_with("Let n1 and n2 (port 7400/udp) reach"), "{blocked:?}");
        assert_eq!([notice(Path::Blocked, Down), notice(Path::Relayed, Alive)], [None, None]);
    }
}
