//! Managed switches whose name is taken, as after two machines joined on both sides of a partition.

use fipple_base::message;
use fipple_pbx::catalog::Listed;

use super::{Notice, Notices};

impl Notices {
    pub(super) fn about_namesakes(&self) -> Vec<Notice> {
        let notice = |switch: &Listed| {
            let (name, home) = (&switch.name, switch.home()?);
            let machine = switch.sip.phones.map_or(home.to_string(), |sip| sip.ip().to_string());
            let notice = Notice::new(
                format!("switch_namesake/{home}"),
                message!("Two switches are named {0}", name),
                "Calls and commands can go to the wrong one.",
                message!(
                    "On {0}, run `fipple switch remove {1}`, and then `fipple up` with another \
                     --name.",
                    machine,
                    name
                ),
            );
            Some(notice.critical())
        };
        self.catalog.now().namesakes.iter().filter_map(notice).collect()
    }
}
