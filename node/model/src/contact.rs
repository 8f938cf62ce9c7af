//! The phone book that an account's users share.

use crate::{List, view};

view! {
    /// A person or a company. Its numbers are stored as somebody has typed them.
    pub struct Contact {
        /// Its name.
        name: &'a str = "name";
        /// Where the person works.
        company: &'a str = "company";
        /// The main number.
        number: &'a str = "number";
        /// The mobile number.
        mobile: &'a str = "mobile";
        /// The fax number.
        fax: &'a str = "fax";
        /// Any further numbers.
        other_numbers: List<'a, &'a str> = "other_numbers";
    }
}

impl<'a> Contact<'a> {
    /// The numbers that people call, the main one first.
    pub fn voice_numbers(self) -> impl Iterator<Item = &'a str> {
        let named = [self.number(), self.mobile()];
        named.into_iter().chain(self.other_numbers()).filter(|number| !number.is_empty())
    }

    /// The same, and the fax number.
    pub fn numbers(self) -> impl Iterator<Item = &'a str> {
        self.voice_numbers().chain(Some(self.fax()).filter(|fax| !fax.is_empty()))
    }
}
