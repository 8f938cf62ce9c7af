//! Where a phone is: its dispatchable address, and the number that a dispatcher calls back.
//!
//! Only the phone's own account counts. A parent account is in another building, and a user takes
//! no address along to a hot desk.

use crate::{Account, Address, Party, Settings};

/// Where a phone is. What is unknown is empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location<'a> {
    /// The name of its site.
    pub site: &'a str,
    /// On one line, with floor and room.
    pub address: String,
    /// Whether this is the account's main address.
    pub is_main: bool,
}

impl<'a> Party<'a> {
    /// The gateway that the operator has chosen for its emergency calls.
    pub fn emergency_gateway(self) -> Option<&'a str> {
        self.levels().find_map(Settings::emergency_gateway)
    }

    /// The caller name of its emergency calls.
    pub fn emergency_caller_name(self) -> &'a str {
        match self.caller_id("emergency").name {
            "" => self.caller_id("external").name,
            name => name,
        }
    }

    /// The caller ID of its emergency calls. Carriers look up the address by it.
    pub fn callback_number(self) -> Option<&'a str> {
        let caller_id = |level: Settings<'a>, kind| filled(level.caller_id(kind).number);
        let account = self.account.settings();
        callback_in(self.own_address())
            .or_else(|| callback_in(self.assigned_address()?))
            .or_else(|| self.personal_levels().find_map(|level| caller_id(level, "emergency")))
            .or_else(|| callback_in(account.emergency_location()))
            .or_else(|| caller_id(account, "emergency"))
            .or_else(|| self.levels().find_map(|level| caller_id(level, "external")))
    }

    /// Where it is, given its callback number in E.164 and the address registered for that DID.
    pub fn location(self, number: &str, registered: Option<Address<'a>>) -> Location<'a> {
        let unnamed = |address| has_street(address).then_some(("", address));
        let main = unnamed(self.account.settings().emergency_location());
        let found = match (self.site(), self.assigned_address()) {
            (site, Some(address)) => Some((site.unwrap_or_default(), address)),
            // The site was deleted. No address is better than the wrong one.
            (Some(_), None) => None,
            (None, None) => {
                let mut all = main.into_iter().chain(self.account.emergency_sites());
                all.find(|(_, address)| address.callback_number().unwrap_or_default() == number)
                    .or(registered.and_then(unnamed))
                    .or(main)
            }
        };
        let room = self.own_address().extended();
        let content = |(site, address): (&'a str, Address<'a>)| (site, address.0);
        Location {
            site: found.map_or("", |(site, _)| site),
            address: found.map(|(_, address)| one_line(address, room)).unwrap_or_default(),
            is_main: found.map(content) == main.map(content),
        }
    }

    fn own_address(self) -> Address<'a> {
        self.device.map(|device| device.settings().emergency_location()).unwrap_or_default()
    }

    /// The site that its device names, or else the one that is named after its zone.
    fn site(self) -> Option<&'a str> {
        let own = self.own_address();
        let is_site = |zone: &&str| self.account.emergency_sites().keys().any(|name| name == *zone);
        own.site().and_then(filled).or(self.zone().filter(is_site)).filter(|_| !has_street(own))
    }

    /// The address that its device was given: its site's, or its own.
    fn assigned_address(self) -> Option<Address<'a>> {
        match self.site() {
            Some(site) => self.account.emergency_sites().get(site),
            None => Some(self.own_address()).filter(|own| has_street(*own)),
        }
    }
}

impl<'a> Account<'a> {
    /// The callback numbers of its sites and its main address.
    pub fn callback_numbers(self) -> impl Iterator<Item = &'a str> {
        let sites = self.emergency_sites().map(|(_, address)| address);
        sites.chain([self.settings().emergency_location()]).filter_map(callback_in)
    }
}

fn filled(text: &str) -> Option<&str> {
    Some(text).filter(|text| !text.trim().is_empty())
}

fn has_street(address: Address<'_>) -> bool {
    filled(address.street()).is_some()
}

fn callback_in(address: Address<'_>) -> Option<&str> {
    filled(address.callback_number()?)
}

fn one_line(address: Address<'_>, room: &str) -> String {
    let (street, floor) = (address.street(), address.extended());
    let room = if room == floor { "" } else { room };
    let parts = [street, floor, room, address.locality(), address.region(), address.postal_code()];
    parts.into_iter().filter_map(filled).collect::<Vec<_>>().join(", ")
}
