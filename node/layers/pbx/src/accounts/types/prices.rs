//! What calls cost.

use fipple_callflow::schema::{
    Field, Kind, Preset, Unit, Writer, amount, integer, list, text, text_of,
};

use super::shared::{INTEGER_MAX, name};
use super::{RATE, RATEDECK, Type, kind};

static DIRECTION: Kind = Kind::Word(&["inbound", "outbound"]);
static RATE_FIELDS: [Field; 11] = [
    integer("prefix", "Prefix", "The first digits of the numbers, without +", 0, INTEGER_MAX)
        .required(),
    amount("rate_cost", "Price per minute", "The price per minute").required(),
    text("rate_name", "Name", "The name"),
    text("description", "Description", "A description, such as the destination"),
    text_of("iso_country_code", "Country", "The country code", 0, 2),
    integer("rate_increment", "Billing increment", "The billing increment in seconds", 1, 3_600)
        .unit(Unit::Seconds)
        .assumes(Preset::Integer(60)),
    integer("rate_minimum", "Minimum duration", "The minimum billed duration in seconds", 0, 3_600)
        .unit(Unit::Seconds)
        .assumes(Preset::Integer(60)),
    integer(
        "rate_nocharge_time",
        "Free duration",
        "Calls up to this many seconds are free",
        0,
        3_600,
    )
    .unit(Unit::Seconds),
    amount("rate_surcharge", "Connection fee", "The connection fee"),
    integer(
        "weight",
        "Priority",
        "If several rates match, the one with the lower weight applies",
        1,
        100,
    ),
    list("direction", "Direction", "The direction of the calls", &DIRECTION)
        .labeled(&["Inbound calls", "Outbound calls"]),
];
pub(super) const RATES: Type = Type {
    writer: Writer::Parent,
    ..kind(
        (RATE, "rates"),
        ("a rate", "rates"),
        "The price of calls to a destination. It applies instead of the rate deck",
        &RATE_FIELDS,
        &["prefix", "rate_name", "rate_cost", "iso_country_code"],
    )
};

static RATEDECK_FIELDS: [Field; 1] = [name("The name")];
pub(super) const RATEDECKS: Type = kind(
    (RATEDECK, "ratedecks"),
    ("a rate deck", "rate decks"),
    "What a carrier charges, or what customers pay. Its prices come from a file",
    &RATEDECK_FIELDS,
    &["name"],
);
