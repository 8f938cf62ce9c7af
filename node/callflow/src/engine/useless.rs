//! The only faults of a step that refuse a write. They keep the wording that clients know.

use fipple_model::{Endpoint, Fields};

use crate::modules::MEMBER_TYPE;

/// Why a step can never work: a member that can never ring.
pub fn useless_step(_module: &str, data: &Fields) -> Option<String> {
    silent_member(data)
}

/// Why a member of a group in these settings can never ring, if there is such a member.
pub fn silent_member(data: &Fields) -> Option<String> {
    let mut members = (1..).zip(fipple_model::fields::list(data, "endpoints"));
    members.find_map(|(place, member): (usize, _)| {
        if Endpoint::of(member).id().is_empty() {
            return Some(format!("member {place}: it names nobody: set `id`"));
        }
        let (name, words) = (MEMBER_TYPE.name, MEMBER_TYPE.words());
        let kind = member.get(name).filter(|it| !it.is_null() && **it != "")?;
        (!words.iter().any(|word| kind == word)).then(|| {
            format!("member {place}: `{name}` is {kind}: set it to one of {}", words.join(", "))
        })
    })
}
