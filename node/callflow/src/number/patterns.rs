//! The classes of numbers as regular expressions, for clients that classify numbers themselves.

use std::collections::BTreeSet;

use super::allocation::Kind;
use super::class::{Class, GLOBAL, SURCHARGED, billed_apart};
use super::emergency::{ALWAYS_EMERGENCY, OUTSIDE_LINE_EMERGENCY, emergency_numbers};
use super::plan::{Plan, country, plans, with_code};

impl Class {
    /// A regular expression for JavaScript and PCRE that matches the allocated numbers of this
    /// class, and those of no other. A number without a `+` is an emergency number, or internal.
    pub fn pattern(self, home: &str) -> String {
        let emergency =
            emergency_numbers(home).chain(ALWAYS_EMERGENCY).chain(OUTSIDE_LINE_EMERGENCY);
        let emergency = any_of(emergency.map(str::to_owned));
        let home = country(home);
        let nearby = with_code(home.code);
        let toll_free = || any_of([global(Self::TollFree), allocated([home], Kind::TollFree)]);
        let ordinary = || format!("(?!{}|{})(?={})", premium(nearby), toll_free(), domestic(home));
        let mobile = || {
            let [service, fixed, mobile] =
                [Kind::Service, Kind::Fixed, Kind::Mobile].map(|kind| allocated(nearby, kind));
            format!("(?!{service}|{fixed}){mobile}")
        };
        let digits = match self {
            Self::Emergency => return format!("^{emergency}$"),
            Self::Internal => return format!(r"^(?!\+|{emergency}$)"),
            Self::Satellite => global(self),
            Self::Premium => premium(plans()),
            Self::TollFree => format!("(?!{}){}", premium(nearby), toll_free()),
            Self::International => {
                let others =
                    [premium(plans()), global(Self::Satellite), toll_free(), domestic(home)];
                format!("(?!{})", any_of(others))
            }
            Self::Mobile => format!("{}{}", ordinary(), mobile()),
            Self::National => format!("{}(?!{})", ordinary(), mobile()),
        };
        format!(r"^\+{digits}")
    }
}

fn any_of(patterns: impl IntoIterator<Item = String>) -> String {
    let distinct: BTreeSet<_> = patterns.into_iter().collect();
    match distinct.is_empty() {
        true => "(?!)".to_owned(),
        false => format!("(?:{})", Vec::from_iter(distinct).join("|")),
    }
}

fn global(class: Class) -> String {
    any_of(GLOBAL.iter().filter(|(_, one)| *one == class).map(|(code, _)| (*code).to_owned()))
}

fn allocated<'a>(plans: impl IntoIterator<Item = &'a Plan>, kind: Kind) -> String {
    let plans = plans.into_iter().filter(|plan| !kind.ranges(plan).0.is_empty());
    any_of(plans.map(|plan| format!("{}(?:{})$", plan.code, kind.ranges(plan).0)))
}

fn premium(plans: &[Plan]) -> String {
    let is_surcharged =
        |plan: &&Plan| SURCHARGED.shared_digits(plan.code) as usize == plan.code.len();
    let services = allocated(plans.iter().filter(is_surcharged), Kind::Service);
    let surcharged = format!("(?={}){services}", SURCHARGED.0);
    any_of([global(Class::Premium), allocated(plans, Kind::Premium), surcharged])
}

fn domestic(home: &Plan) -> String {
    let apart = with_code(home.code).iter().filter(|plan| billed_apart(plan).is_some());
    match (home.code, billed_apart(home)) {
        ("", _) => any_of([]),
        (code, Some(_)) => format!("{code}(?:{})", home.leading.0),
        (code, None) => {
            format!("{code}(?!{})", any_of(apart.map(|plan| plan.leading.0.to_owned())))
        }
    }
}
