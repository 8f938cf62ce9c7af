//! Tells the program which commit it is of, so that a failing run can name it.

use std::path::Path;
use std::process::Command;

fn main() {
    let git = |arguments: &[&str]| {
        let output = Command::new("git")
            .args(arguments)
            .output()
            .ok()
            .filter(|output| output.status.success());
        output.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    // Cargo rebuilds every time if it watches a missing file, as in a worktree or a tarball.
    let reflog = git(&["rev-parse", "--git-path", "logs/HEAD"]);
    let reflog = reflog.filter(|file| Path::new(file).exists());
    println!("cargo:rerun-if-changed={}", reflog.as_deref().unwrap_or("build.rs"));
    let commit = git(&["rev-parse", "--short=12", "HEAD"]).unwrap_or_else(|| "unknown".into());
    // What is not committed was there when this was last built, and may have changed since.
    let changed = git(&["status", "--porcelain", "--untracked-files=no"])
        .is_some_and(|changes| !changes.is_empty());
    let commit = if changed { format!("{commit}, with changes") } else { commit };
    println!("cargo:rustc-env=FIPPLE_COMMIT={commit}");
}
