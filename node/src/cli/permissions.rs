//! How to get past a "permission denied": the node's files belong to the user who runs the node.

use std::io::ErrorKind;
use std::path::Path;

use fipple_cluster::FileError;

use crate::Error;

/// What to do about this error if the system denied access to a file; nothing otherwise.
#[cfg(unix)]
pub(super) fn remedy(error: &Error, data_dir: &Path, creates_files: bool) -> Option<String> {
    use std::os::unix::fs::MetadataExt;

    match denied(error, data_dir)? {
        Denied::Elsewhere => return Some("Run it with sudo, or choose another path.".to_owned()),
        Denied::InDataDirectory => {}
    }
    let data_dir = std::path::absolute(data_dir).ok()?;
    let owner = data_dir.ancestors().find_map(|folder| folder.metadata().ok())?.uid();
    // Only Linux says this way who we are. Elsewhere we are probably not the owner.
    let user = Path::new("/proc/self").metadata().ok().map(|metadata| metadata.uid());
    let asked = Asked { data_dir: &data_dir, creates_files, exists: data_dir.exists() };
    advice(asked, &user_name(owner), owner, user)
}

#[cfg(not(unix))]
pub(super) fn remedy(error: &Error, data_dir: &Path, _creates_files: bool) -> Option<String> {
    denied(error, data_dir).map(|_| "Run the command as an administrator.".to_owned())
}

/// Where the system denied access to a file.
enum Denied {
    /// To the data directory, or a file in it.
    InDataDirectory,
    /// To a file that the user named.
    Elsewhere,
}

fn denied(error: &Error, data_dir: &Path) -> Option<Denied> {
    let Error::Io { source, .. } = error else { return None };
    let file: &FileError = source.get_ref()?.downcast_ref()?;
    let [path, data_dir] = [Path::new(&file.path), data_dir].map(std::path::absolute);
    let is_ours = path.ok()?.starts_with(data_dir.ok()?);
    let place = if is_ours { Denied::InDataDirectory } else { Denied::Elsewhere };
    (source.kind() == ErrorKind::PermissionDenied).then_some(place)
}

#[cfg(unix)]
#[derive(Clone, Copy)]
struct Asked<'a> {
    data_dir: &'a Path,
    /// Whether the command creates files in the data directory, which the node must then own.
    creates_files: bool,
    exists: bool,
}

#[cfg(unix)]
fn advice(asked: Asked<'_>, owner: &str, owner_id: u32, user_id: Option<u32>) -> Option<String> {
    const ROOT: u32 = 0;
    let directory = asked.data_dir.display();
    // sudo drops FIPPLE_DATA_DIR.
    let fipple = match asked.data_dir == Path::new(super::arguments::DEFAULT_DATA_DIR) {
        true => "fipple ...".to_owned(),
        false => format!("fipple --data-dir {directory} ..."),
    };
    Some(match user_id {
        Some(ROOT) => return None,
        Some(user) if user == owner_id => format!(
            "Another user owns the file, probably because fipple once ran as root. Fix it with:  \
             sudo chown -R {owner}: {directory}"
        ),
        _ if !asked.creates_files || (asked.exists && owner_id == ROOT) => {
            format!("Run it with sudo:  sudo {fipple}")
        }
        _ if owner_id == ROOT => format!(
            "Run it with sudo:  sudo {fipple}\n\
             Or choose a directory of your own with --data-dir or FIPPLE_DATA_DIR."
        ),
        // Files of root's would keep the node from starting.
        _ => {
            let is_number = owner.bytes().all(|byte| byte.is_ascii_digit());
            let owner = if is_number { format!("'#{owner}'") } else { owner.to_owned() };
            format!("Run it with sudo, as the node's user:  sudo -u {owner} {fipple}")
        }
    })
}

/// The user's name, or the ID if the user has none.
#[cfg(unix)]
#[expect(clippy::disallowed_methods, reason = "the machine's users, not a node's data")]
fn user_name(id: u32) -> String {
    let users = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let name = users.lines().find_map(|line| {
        let mut fields = line.split(':');
        let name = fields.next()?;
        (fields.nth(1)? == id.to_string()).then(|| name.to_owned())
    });
    name.unwrap_or_else(|| id.to_string())
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_path_decides_where_access_was_denied() {
        let data_dir = Path::new("/srv/a");
        let of = |path: &str, kind: ErrorKind| {
            denied(&Error::file("read", &path)(kind.into()).in_directory(data_dir), data_dir)
        };
        let kind = ErrorKind::PermissionDenied;
        assert!(matches!(of("admin.key", kind), Some(Denied::InDataDirectory)));
        assert!(matches!(of("/srv/ab/x", kind), Some(Denied::Elsewhere)));
        assert!(of("admin.key", ErrorKind::NotFound).is_none());
        assert!(denied(&Error::io("open a UDP socket")(kind.into()), data_dir).is_none());
    }

    #[test]
    fn the_remedy_fits_the_owner_and_the_command() {
        let packaged = Path::new("/var/lib/fipple");
        let said = |data_dir, creates_files, owner, owner_id, user| {
            let exists = owner_id != 0;
            advice(Asked { data_dir, creates_files, exists }, owner, owner_id, Some(user))
        };
        let status = said(packaged, false, "fipple", 998, 1000).unwrap();
        assert!(status.ends_with("sudo fipple ..."), "{status}");
        let init = said(packaged, true, "fipple", 998, 1000).unwrap();
        assert!(init.ends_with("sudo -u fipple fipple ..."), "{init}");
        let unpackaged = said(packaged, true, "root", 0, 1000).unwrap();
        assert!(unpackaged.contains("--data-dir"), "{unpackaged}");
        let elsewhere = said(Path::new("/srv/a"), false, "ada", 1001, 1000).unwrap();
        assert!(elsewhere.ends_with("sudo fipple --data-dir /srv/a ..."), "{elsewhere}");
        let own = said(packaged, true, "fipple", 998, 998).unwrap();
        assert!(own.ends_with("sudo chown -R fipple: /var/lib/fipple"), "{own}");
        assert_eq!(said(packaged, true, "fipple", 998, 0), None);
    }
}
