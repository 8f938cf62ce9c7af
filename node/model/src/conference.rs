//! Conference rooms.

use crate::{List, view};

view! {
    /// A conference room.
    pub struct Conference {
        /// The numbers that select it for either role.
        numbers: List<'a, &'a str> = "conference_numbers";
        /// The settings for participants.
        member: ConferenceRole<'a> = "member";
        /// The settings for moderators.
        moderator: ConferenceRole<'a> = "moderator";
        /// Its conference profile on the switch.
        profile: Option<&'a str> = "profile";
        /// How many can take part; none if unlimited.
        capacity: Option<u64> = "max_participants";
        /// Whether participants hear only music until a moderator joins.
        waits_for_moderator: bool = "wait_for_moderator";
    }
}

impl Conference<'_> {
    /// Whether callers reach it by entering this number.
    pub fn has_number(self, number: &str) -> bool {
        let of_roles = self.member().numbers().chain(self.moderator().numbers());
        self.numbers().chain(of_roles).any(|own| own == number)
    }
}

view! {
    /// How participants or moderators join.
    pub struct ConferenceRole {
        /// Their dial-in numbers.
        numbers: List<'a, &'a str> = "numbers";
        /// Their PINs.
        pins: List<'a, &'a str> = "pins";
        /// Whether they join muted.
        joins_muted: bool = "join_muted";
        /// Whether they join without hearing the others.
        joins_deaf: bool = "join_deaf";
    }
}
