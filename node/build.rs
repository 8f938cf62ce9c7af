//! Compresses the texts that the program carries: see `src/base/embedded.rs`. For the web console,
//! it also writes the table from which the node serves its files.

#![expect(clippy::disallowed_methods, reason = "it runs in the build, not in a node")]

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use fipple_checkout as checkout;

const BEST_COMPRESSION: u8 = 10;

fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?);
    pack(&out)?;
    #[cfg(feature = "server")]
    embed_console(&out)?;
    Ok(())
}

fn watch(folder: &str) {
    println!("cargo::rerun-if-changed={}", checkout::watched(folder, "node/src").display());
}

fn pack(out: &Path) -> io::Result<()> {
    // A router's file system compresses the texts better together than deflate does one by one.
    let level = if env::var_os("CARGO_FEATURE_SMALL").is_some() { 0 } else { BEST_COMPRESSION };
    for (folder, ending) in checkout::TEXTS {
        watch(folder);
        for name in checkout::names(folder, ending)? {
            let text = checkout::text(&name)?;
            let packed = miniz_oxide::deflate::compress_to_vec(text.as_bytes(), level);
            fs::write(out.join(format!("{name}.deflate")), packed)?;
        }
    }
    Ok(())
}

#[cfg(feature = "server")]
fn embed_console(out: &Path) -> io::Result<()> {
    use std::io::Write;

    use flate2::write::GzEncoder;
    use flate2::{Compression, Crc};

    watch("node/console");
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
