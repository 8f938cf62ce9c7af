//! Embeds the switch's scripts and XML.

fn main() -> std::io::Result<()> {
    fipple_checkout::pack(&fipple_checkout::SWITCH_TEXTS)
}
