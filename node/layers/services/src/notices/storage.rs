//! Members that cannot store. The lead reports them, because they cannot store a notice either.

use fipple_base::message;
use fipple_cluster::{Member, MemberState, Storage};

use super::{Notice, Notices};

impl Notices {
    pub(super) fn about_storage(&self) -> Vec<Notice> {
        let members = self.cluster.members().borrow().clone();
        let up = members.all.values().filter(|member| member.state != MemberState::Down);
        up.filter_map(|member| self.cannot_store(member)).collect()
    }

    /// Adds the notices about this node, for which there may be no healthy lead.
    pub(super) fn add_own_storage(&self, notices: &mut Vec<Notice>) {
        let members = self.cluster.members().borrow().clone();
        let own = members.all.get(&self.cluster.local()).and_then(|own| self.cannot_store(own));
        let missing = own.filter(|own| notices.iter().all(|listed| listed.key != own.key));
        let all = missing.into_iter().chain(self.lacks_documents());
        notices.extend(all.map(|own| own.since(self.log.now_ms())).collect::<Vec<_>>());
    }

    fn lacks_documents(&self) -> Option<Notice> {
        let members = self.cluster.members().borrow().clone();
        let own = members.all.get(&self.cluster.local()).filter(|_| self.documents.is_overdue())?;
        let notice = Notice::new(
            format!("documents_incomplete/{}", own.id),
            message!("Node {0} is waiting for its documents", &own.name),
            "Calls, texts and requests that only this node can handle wait or fail. Phones still \
             register, and emergency calls work.",
            "Start a full member that has the documents. If none is left, delete \
             documents.incomplete in this node's data directory, and run `fipple restore`.",
        );
        Some(notice.critical())
    }

    fn cannot_store(&self, Member { id, name, .. }: &Member) -> Option<Notice> {
        let title = match self.cluster.storage(*id)? {
            Storage::Healthy => return None,
            Storage::Full => message!("Node {0} cannot store: its disk is full", name),
            Storage::ReadOnly => message!("Node {0} cannot store: its disk is read-only", name),
            Storage::Failing => message!("Node {0} cannot store: its disk is failing", name),
        };
        let notice = Notice::new(
            format!("storage/{id}"),
            title,
            "Healthy nodes take over its work. Where none can, calls continue with old settings, \
             and CDRs and voicemail wait on the switch.",
            "Free up space or repair the disk with its data directory. The node then resumes by \
             itself.",
        );
        Some(notice.critical())
    }
}
