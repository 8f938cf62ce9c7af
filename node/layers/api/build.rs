//! Embeds the API's schemas and pages, and writes the table from which a node serves the console.

use std::io;

use fipple_checkout as checkout;

fn main() -> io::Result<()> {
    checkout::pack(&checkout::API_TEXTS)?;
    #[cfg(feature = "server")]
    embed_console()?;
    Ok(())
}

#[cfg(feature = "server")]
#[expect(clippy::disallowed_methods, reason = "it runs in the build, not in a node")]
fn embed_console() -> io::Result<()> {
    use std::fs;
    use std::io::Write;

    use flate2::write::GzEncoder;
    use flate2::{Compression, Crc};

    checkout::watch("node/console");
    let out = checkout::out_dir()?;
    let mut table = String::from("&[\n");
    for (number, (path, _)) in checkout::console::files()?.iter().enumerate() {
        let (content_type, text) = checkout::console::read(path)?;
        let (mut encoder, mut sum) = (GzEncoder::new(Vec::new(), Compression::best()), Crc::new());
        encoder.write_all(text.as_bytes())?;
        sum.update(text.as_bytes());
        fs::write(out.join(format!("{number}")), &text)?;
        fs::write(out.join(format!("{number}.gz")), encoder.finish()?)?;
        let tag = format!("W/\"{:08x}-{}\"", sum.sum(), text.len());
        table += &format!(
            "File {{ path: \"{path}\", content_type: {content_type:?}, tag: {tag:?}, \
             plain: include_bytes!(\"{number}\"), \
             compressed: include_bytes!(\"{number}.gz\") }},\n"
        );
    }
    fs::write(out.join("console.rs"), table + "]\n")
}
