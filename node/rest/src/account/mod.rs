//! Responses about accounts and their calls.

/// Adds the schemas that routes refer to. Those of their fields follow.
#[cfg(all(test, feature = "schemas"))]
pub(crate) fn describe(_schemas: &mut schemars::SchemaGenerator) {}
