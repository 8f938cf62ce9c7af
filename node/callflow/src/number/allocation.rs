//! Where a number lies in its country's numbering plan.

use super::plan::{Country, Plan, of_number, with_code};
use super::ranges::Ranges;

/// A number that shares this many leading digits with a range is taken for a new part of it.
const NEIGHBOR_DIGITS: u32 = 2;

/// What a range is allocated for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Premium,
    TollFree,
    Service,
    Fixed,
    Mobile,
}

impl Kind {
    /// Where ranges overlap the first wins, as in libphonenumber.
    const ALL: [Self; 5] =
        [Self::Premium, Self::TollFree, Self::Service, Self::Fixed, Self::Mobile];

    pub(super) fn ranges(self, plan: &Plan) -> Ranges {
        match self {
            Self::Premium => plan.premium,
            Self::TollFree => plan.toll_free,
            Self::Service => plan.service,
            Self::Fixed => plan.fixed,
            Self::Mobile => plan.mobile,
        }
    }
}

/// A national significant number under a calling code.
#[derive(Clone, Copy)]
pub(super) struct National<'a> {
    pub(super) code: &'static str,
    pub(super) digits: &'a str,
    /// The country that its leading digits identify, if any.
    pub(super) country: Option<Country>,
}

impl<'a> National<'a> {
    pub(super) fn new(code: &'static str, digits: &'a str) -> Self {
        let has_it =
            |plan: &Country| !plan.leading.0.is_empty() && plan.leading.has_prefix_of(digits);
        Self { code, digits, country: with_code(code).iter().find(has_it) }
    }

    /// Splits an international number without its `+`.
    pub(super) fn split(digits: &'a str) -> Option<Self> {
        let code = of_number(digits)?.code;
        Some(Self::new(code, &digits[code.len()..]))
    }

    /// The plans that it can belong to.
    fn plans(self) -> impl Iterator<Item = Country> {
        let all = with_code(self.code).iter().enumerate();
        let open = all.filter(|(index, plan)| *index == 0 || plan.leading.0.is_empty());
        self.country.into_iter().chain(open.map(|(_, plan)| plan))
    }

    /// The kind of its range; none if it is unallocated.
    pub(super) fn kind(self) -> Option<Kind> {
        self.plans().find_map(|plan| {
            Kind::ALL.into_iter().find(|kind| kind.ranges(plan).contains(self.digits))
        })
    }

    pub(super) fn is_allocated(self) -> bool {
        self.kind().is_some()
    }

    fn shared_digits(self, kind: Kind) -> u32 {
        self.plans().map(|plan| kind.ranges(plan).shared_digits(self.digits)).max().unwrap_or(0)
    }

    /// For an unallocated number: the kind of range that is closer than all others.
    pub(super) fn closest_kind(self) -> Option<Kind> {
        // Networks ignore surplus digits.
        if self.plans().any(|plan| plan.premium.has_prefix_of(self.digits)) {
            return Some(Kind::Premium);
        }
        let mut kinds = Kind::ALL.map(|kind| (self.shared_digits(kind), kind));
        kinds.sort_by_key(|(shared, _)| *shared);
        let [.., (second, _), (most, kind)] = kinds;
        (most > second).then_some(kind)
    }

    pub(super) fn has_usual_length(self) -> bool {
        self.plans().any(|plan| plan.usual_lengths.contains(self.digits))
    }

    pub(super) fn has_possible_length(self) -> bool {
        self.plans().any(|plan| plan.lengths.contains(self.digits))
    }

    /// Whether it is allocated, or may have been since the data was published. Unallocated numbers
    /// that start with 0 or 1 are suspect: that is where access and carrier selection codes live.
    pub(super) fn is_plausible(self) -> bool {
        (self.has_usual_length() && !self.digits.starts_with(['0', '1']))
            || Kind::ALL.into_iter().any(|kind| self.shared_digits(kind) >= NEIGHBOR_DIGITS)
    }
}
