//! The dotted paths of declared fields, which are the columns of CSV files.

use fipple_callflow::schema::{Field, Kind};

/// The paths of these fields and of those inside them, such as `sip.username`.
pub(super) fn paths_of(fields: &[Field]) -> Vec<String> {
    let paths = fields.iter().flat_map(|field| {
        let inner = if let Kind::Object(inner) = field.kind { paths_of(inner) } else { Vec::new() };
        let inner = inner.into_iter().map(|path| format!("{}.{path}", field.name));
        std::iter::once(field.name.to_owned()).chain(inner)
    });
    paths.collect()
}

/// Whether a path leads into a field in which clients choose the names.
pub(super) fn is_open_at(fields: &[Field], path: &str) -> bool {
    let Some((first, rest)) = path.split_once('.') else { return false };
    fields.iter().filter(|field| field.name == first).any(|field| match field.kind {
        Kind::Map(_) | Kind::Step | Kind::Object([]) => true,
        Kind::Object(inner) => is_open_at(inner, rest),
        _ => false,
    })
}

/// Whether a path leads to a flag.
pub(super) fn is_flag_at(fields: &[Field], path: &str) -> bool {
    let (first, rest) = path.split_once('.').unwrap_or((path, ""));
    fields.iter().filter(|field| field.name == first).any(|field| match field.kind {
        Kind::Object(inner) => is_flag_at(inner, rest),
        kind => matches!(kind, Kind::Flag),
    })
}
