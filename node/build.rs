//! Compresses the files of the web console, and writes the table from which the node serves them.

fn main() -> std::io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    #[cfg(feature = "console")]
    console::embed()?;
    Ok(())
}

#[cfg(feature = "console")]
#[expect(clippy::disallowed_methods, reason = "it runs in the build, not in a node")]
mod console {
    use std::io::{self, Write};
    use std::path::{Path, PathBuf};
    use std::{env, fs};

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

    pub(super) fn embed() -> io::Result<()> {
        println!("cargo::rerun-if-changed={FOLDER}");
        let out = PathBuf::from(env::var_os("OUT_DIR").ok_or(io::ErrorKind::NotFound)?);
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
