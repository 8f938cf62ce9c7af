//! Groups of phones, and the members of ring groups.

use crate::{Entries, view, words};

view! {
    /// Devices, users and other groups that ring together.
    pub struct Group {
        /// Its members, by ID.
        members: Entries<'a, Endpoint<'a>> = "endpoints";
    }
}

view! {
    /// A member of a [`Group`], or of a step such as `ring_group`.
    pub struct Endpoint {
        /// Its ID, in a step.
        id: &'a str = "id";
        /// What it is, in a step.
        kind_in_step: EndpointKind = "endpoint_type" or EndpointKind::Device;
        /// What it is, in a group.
        kind_in_group: EndpointKind = "type" or EndpointKind::Device;
        /// How long it waits before it rings.
        delay_seconds: Option<u64> = "delay";
        /// How long it rings.
        ring_seconds: Option<u64> = "timeout";
        /// Its rank, or its chance in a random order. The default is Kazoo's.
        weight: u64 = "weight" or 20;
    }
}

words! {
    /// What can be a member.
    pub enum EndpointKind {
        Device = "device",
        User = "user",
        Group = "group",
    }
}
