//! The console's files, by their URL paths.

use std::{fs, io};

use crate::{compact, names, path};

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

/// The sorted paths of all files, with their content types.
///
/// # Errors
/// If a folder cannot be read.
pub fn files() -> io::Result<Vec<(String, &'static str)>> {
    let (mut files, mut folders) = (Vec::new(), vec!["/console".to_owned()]);
    while let Some(folder) = folders.pop() {
        for name in names(&format!("node{folder}"), "")? {
            let (url, ending) = (format!("{folder}/{name}"), name.rsplit('.').next());
            if let Some((_, content_type)) = TYPES.iter().find(|(own, _)| Some(*own) == ending) {
                files.push((url, *content_type));
            } else if path(&format!("node{url}")).is_dir() {
                folders.push(url);
            }
        }
    }
    files.sort();
    Ok(files)
}

/// The content type and text of one of the [`files`], as browsers get it.
///
/// # Errors
/// For any other path.
pub fn read(url: &str) -> io::Result<(&'static str, String)> {
    let files = files()?;
    let (url, content_type) =
        files.iter().find(|(own, _)| own == url).ok_or(io::ErrorKind::NotFound)?;
    let modules = files.iter().filter(|(url, _)| url.ends_with(".js"));
    let links: Vec<_> =
        modules.map(|(url, _)| format!("<link rel=\"modulepreload\" href=\"{url}\">")).collect();
    let text = fs::read_to_string(path(&format!("node{url}")))?;
    let text = match url.rsplit('.').next() {
        Some("js") => compact::script(&text),
        Some("css") => compact::styles(&text),
        Some("json") => compact::words(&text),
        _ => text.replace(MODULES, &links.join("\n")),
    };
    Ok((content_type, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_files_of_the_console_can_be_read() {
        assert!(read("/console/index.html").unwrap().1.contains("href=\"/console/app.js\""));
        for url in ["/console/../src/api/docs.html", "/src/api/docs.html", "/console"] {
            assert!(read(url).is_err(), "{url}");
        }
    }
}
