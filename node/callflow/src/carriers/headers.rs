//! Which SIP headers cross between a trunk and other legs. `fipple_headers.lua` applies the list.

use fipple_model::Trunk;

use crate::text::is_plain;

/// The variable of a trunk's leg that has [`allowed_headers`].
pub const ALLOWED_HEADERS: &str = "fipple_headers";

/// The list is in every dial string and event of the trunk's legs.
const LIST_MAX_BYTES: usize = 400;

/// Whether FreeSWITCH can pass this header on.
fn can_cross(name: &str) -> bool {
    let lower = name.to_ascii_lowercase();
    let others =
        ["accept-language", "diversion", "identity", "privacy", "referred-by", "user-to-user"];
    is_plain(name, "-_")
        && (lower.starts_with("x-") || lower.starts_with("p-") || others.contains(&lower.as_str()))
}

/// The names, each after a `+`; none if all headers cross.
pub fn allowed_headers(trunk: Trunk<'_>) -> Option<String> {
    let names: Vec<_> = trunk.allowed_headers().filter(|name| can_cross(name)).collect();
    trunk.filters_headers().then(|| format!("+{}", names.join("+")))
}

pub(super) fn problem(trunk: Trunk<'_>) -> Option<String> {
    if let Some(name) = trunk.allowed_headers().find(|name| !can_cross(name)) {
        return Some(format!(
            "{name:?} cannot be passed on: name an X- or P- header, User-to-User, Referred-By or \
             Accept-Language"
        ));
    }
    (trunk.allowed_headers().map(str::len).sum::<usize>() > LIST_MAX_BYTES)
        .then(|| format!("the names can have {LIST_MAX_BYTES} characters in all"))
}
