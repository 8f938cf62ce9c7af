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
    use std::hash::{DefaultHasher, Hasher};

    // The highest quality takes twice as long as the next one, and saves 3 %.
    let settings =
        brotli::enc::BrotliEncoderParams { quality: 11, lgwin: 18, ..Default::default() };
    checkout::watch("node/console");
    let out = checkout::out_dir()?;
    let mut table = String::from("&[\n");
    for (path, _) in &checkout::console::files()? {
        let (content_type, text) = checkout::console::read(path)?;
        let mut hasher = DefaultHasher::new();
        hasher.write(text.as_bytes());
        let name = format!("{:016x}", hasher.finish());
        // This runs after each edit of the crate, and compressing everything takes seconds.
        if !fs::read(out.join(&name)).is_ok_and(|earlier| earlier == text.as_bytes()) {
            let mut compressed = Vec::new();
            brotli::BrotliCompress(&mut text.as_bytes(), &mut compressed, &settings)?;
            fs::write(out.join(format!("{name}.br")), compressed)?;
            fs::write(out.join(&name), &text)?;
        }
        let tag = format!("W/\"{name}\"");
        table += &format!(
            "File {{ path: \"{path}\", content_type: {content_type:?}, tag: {tag:?}, \
             plain: include_bytes!(\"{name}\"), \
             compressed: include_bytes!(\"{name}.br\") }},\n"
        );
    }
    fs::write(out.join("console.rs"), table + "]\n")
}
