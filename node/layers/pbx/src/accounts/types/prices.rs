//! What calls cost.

use super::shared::{INTEGER_MAX, name};
use super::{RATE, RATEDECK, Type, kind};
use crate::accounts::field::{Field, Kind, amount, integer, list, text, text_of};

static DIRECTION: Kind = Kind::Word(&["inbound", "outbound"]);
static RATE_FIELDS: [Field; 11] = [
    integer("prefix", "The first digits of the numbers, without +", 0, INTEGER_MAX).required(),
    amount("rate_cost", "The price per minute").required(),
    text("rate_name", "The name"),
    text("description", "A description, such as the destination"),
    text_of("iso_country_code", "The country code", 0, 2),
    integer("rate_increment", "The billing increment in seconds", 1, 3_600),
    integer("rate_minimum", "The minimum billed duration in seconds", 0, 3_600),
    integer("rate_nocharge_time", "Calls up to this many seconds are free", 0, 3_600),
    amount("rate_surcharge", "The connection fee"),
    integer("weight", "If several rates match, the one with the lower weight applies", 1, 100),
    list("direction", "The direction of the calls", &DIRECTION),
];
pub(super) const RATES: Type = kind(
    (RATE, "rates"),
    ("a rate", "rates"),
    "The price of calls to a destination. It applies instead of the rate deck",
    &RATE_FIELDS,
    &["prefix", "rate_name", "rate_cost", "iso_country_code"],
);

static RATEDECK_FIELDS: [Field; 1] = [name("The name")];
pub(super) const RATEDECKS: Type = kind(
    (RATEDECK, "ratedecks"),
    ("a rate deck", "rate decks"),
    "What a carrier charges, or what customers pay. Its prices come from a file",
    &RATEDECK_FIELDS,
    &["name"],
);
