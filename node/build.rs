//! Compresses the texts that the program carries: see `src/packed.rs`. For the web console, it also
//! writes the table from which the node serves its files.

#![expect(clippy::disallowed_methods, reason = "it runs in the build, not in a node")]

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// The folders with these texts, and how the names of their files end.
const PACKED: [(&str, &str); 4] = [
    ("deploy/freeswitch", ".xml"),
    ("deploy/freeswitch/scripts", ".lua"),
    ("node/src/api", ".html"),
    ("node/src/api", ".json"),
];

const BEST_COMPRESSION: u8 = 10;

fn main() -> io::Result<()> {
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?);
    pack(&out)?;
    // A managed switch needs the signals and file locks of Unix.
    if cfg!(feature = "managed") && env::var_os("CARGO_CFG_UNIX").is_some() {
        println!("cargo::rustc-cfg=managed");
    }
    #[cfg(feature = "console")]
    console::embed(&out)?;
    Ok(())
}

fn pack(out: &Path) -> io::Result<()> {
    // The simulator's node runs this script from its own folder.
    let here = env::current_dir()?;
    let root = here.ancestors().find(|folder| folder.join("deploy").is_dir());
    let root = root.ok_or(io::ErrorKind::NotFound)?;
    for (folder, ending) in PACKED {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
        for entry in fs::read_dir(root.join(folder))? {
            let path = entry?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if name.ends_with(ending) {
                let text = fs::read_to_string(&path)?;
                let packed =
                    miniz_oxide::deflate::compress_to_vec(text.as_bytes(), BEST_COMPRESSION);
                fs::write(out.join(format!("{name}.deflate")), packed)?;
            }
        }
    }
    Ok(())
}

#[cfg(feature = "console")]
mod console {
    use std::fs;
    use std::io::{self, Write};
    use std::path::Path;

    use flate2::write::GzEncoder;
    use flate2::{Compression, Crc};

    const FOLDER: &str = "console";

    /// Other files, such as those of an editor, are left out.
    const TYPES: [(&str, &str); 5] = [
        ("css", "text/css; charset=utf-8"),
        ("html", "text/html; charset=utf-8"),
        ("js", "text/javascript; charset=utf-8"),
        ("json", "application/json"),
        ("svg", "image/svg+xml"),
    ];

    /// Where `index.html` names all modules, so that they load at once and not one by one.
    const MODULES: &str = "<!-- modules -->";

    /// Adds the paths below a folder, with slashes on every system.
    fn gather(folder: &str, paths: &mut Vec<String>) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let path = format!("{folder}/{}", entry?.file_name().to_string_lossy());
            if Path::new(&path).is_dir() {
                gather(&path, paths)?;
            } else {
                paths.push(path);
            }
        }
        Ok(())
    }

    pub(super) fn embed(out: &Path) -> io::Result<()> {
        println!("cargo::rerun-if-changed={FOLDER}");
        let mut paths = Vec::new();
        gather(FOLDER, &mut paths)?;
        paths.sort();
        let modules = paths.iter().filter(|path| path.ends_with(".js"));
        let links: Vec<_> =
            modules.map(|path| format!("<link rel=\"modulepreload\" href=\"/{path}\">")).collect();
        let mut table = String::from("&[\n");
        for (number, path) in paths.iter().enumerate() {
            let ending = path.rsplit('.').next();
            let Some((_, content_type)) = TYPES.iter().find(|(own, _)| Some(*own) == ending) else {
                continue;
            };
            let text = fs::read_to_string(path)?.replace(MODULES, &links.join("\n"));
            let (mut encoder, mut sum) =
                (GzEncoder::new(Vec::new(), Compression::best()), Crc::new());
            encoder.write_all(text.as_bytes())?;
            sum.update(text.as_bytes());
            fs::write(out.join(format!("{number}")), &text)?;
            fs::write(out.join(format!("{number}.gz")), encoder.finish()?)?;
            let tag = format!("W/\"{:08x}-{}\"", sum.sum(), text.len());
            table += &format!(
                "File {{ path: \"/{path}\", content_type: {content_type:?}, tag: {tag:?}, \
                 plain: include_bytes!(\"{number}\"), \
                 compressed: include_bytes!(\"{number}.gz\") }},\n"
            );
        }
        fs::write(out.join("console.rs"), table + "]\n")
    }
}
