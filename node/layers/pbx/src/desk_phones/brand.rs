//! The brands that fipple provisions.

use fipple_model::Device;
use serde_json::{Map, Value};

/// Who made a phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Brand {
    Grandstream,
    Polycom,
    Snom,
    Yealink,
}

/// The beginnings of MAC addresses that belong to each maker.
const MAKERS: [(&str, Brand); 14] = [
    ("000b82", Brand::Grandstream),
    ("144cff", Brand::Grandstream),
    ("c074ad", Brand::Grandstream),
    ("ec74d7", Brand::Grandstream),
    ("0004f2", Brand::Polycom),
    ("482567", Brand::Polycom),
    ("64167f", Brand::Polycom),
    ("000413", Brand::Snom),
    ("001565", Brand::Yealink),
    ("249ad8", Brand::Yealink),
    ("44dbd2", Brand::Yealink),
    ("805e0c", Brand::Yealink),
    ("805ec0", Brand::Yealink),
    ("c4fc22", Brand::Yealink),
];

impl Brand {
    pub(crate) const ALL: [Self; 4] = [Self::Grandstream, Self::Polycom, Self::Snom, Self::Yealink];

    /// Its name in documents.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Grandstream => "grandstream",
            Self::Polycom => "polycom",
            Self::Snom => "snom",
            Self::Yealink => "yealink",
        }
    }

    /// The brand in the device's settings, or else the maker of its network interface, or else what
    /// the phone calls itself.
    pub(crate) fn of(device: &Map<String, Value>, mac: &str, agent: &str) -> Option<Self> {
        let named = Device::new("", device).brand();
        let maker = MAKERS.iter().find(|(start, _)| mac.starts_with(start));
        named.and_then(Self::named_in).or(maker.map(|(_, brand)| *brand)).or(Self::named_in(agent))
    }

    fn named_in(text: &str) -> Option<Self> {
        let names = [
            ("grandstream", Self::Grandstream),
            ("poly", Self::Polycom),
            ("snom", Self::Snom),
            ("yealink", Self::Yealink),
        ];
        let text = text.to_ascii_lowercase();
        names.into_iter().find(|(name, _)| text.contains(name)).map(|(_, brand)| brand)
    }
}
