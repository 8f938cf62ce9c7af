//! Finds FreeSWITCH on this machine: its binary, modules and sound files.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use fipple_base::Error;
use fipple_services::managed::folder::PROMPTS;
use fipple_services::managed::problem::Problem;
use serde::{Deserialize, Serialize};

use super::packages::Packages;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Need {
    Required,
    /// Calls work without it, with this effect.
    Wanted(&'static str),
    /// It is not among FreeSWITCH's default modules.
    Extra,
}

/// In the order of loading. Codecs and scripts come before mod_sofia, which takes calls at once.
/// The Event Socket is last, so a node that can log in finds everything.
const MODULES: [(&str, Need); 22] = [
    ("mod_logfile", Need::Required),
    ("mod_commands", Need::Required),
    ("mod_dptools", Need::Required),
    ("mod_hash", Need::Required),
    ("mod_dialplan_xml", Need::Required),
    ("mod_sndfile", Need::Required),
    ("mod_tone_stream", Need::Required),
    ("mod_loopback", Need::Required),
    ("mod_xml_scgi", Need::Required),
    ("mod_xml_cdr", Need::Required),
    ("mod_local_stream", Need::Wanted("Callers on hold hear a tone instead of music.")),
    ("mod_conference", Need::Wanted("Conferences and paging do not work.")),
    ("mod_fifo", Need::Wanted("Queues do not work.")),
    ("mod_valet_parking", Need::Wanted("Call parking does not work.")),
    ("mod_say_en", Need::Wanted("Prompts leave out numbers and dates.")),
    ("mod_opus", Need::Wanted("Calls cannot use Opus.")),
    ("mod_spandsp", Need::Wanted("Fax does not work, and calls cannot use G.722 or GSM.")),
    ("mod_sms", Need::Wanted("Phones cannot send text messages.")),
    ("mod_flite", Need::Extra),
    ("mod_lua", Need::Required),
    ("mod_sofia", Need::Required),
    ("mod_event_socket", Need::Required),
];

/// The languages beside English in which FreeSWITCH can say numbers, each with a `mod_say_`.
const LANGUAGES: &str = "de es fa fr he hr hu it ja nl pl pt ru sv th zh";

/// Where the binary may be, if it is not on the PATH.
const BINARY_FOLDERS: [&str; 6] = [
    "/usr/bin",
    "/usr/local/bin",
    "/usr/local/freeswitch/bin",
    "/opt/freeswitch/bin",
    "/opt/homebrew/bin",
    "/home/linuxbrew/.linuxbrew/bin",
];

/// Relative to the prefix.
const MODULE_FOLDERS: [&str; 3] = ["lib/freeswitch/mod", "lib64/freeswitch/mod", "mod"];
const SOUND_FOLDERS: [&str; 2] = ["sounds", "share/freeswitch/sounds"];

/// Relative to the sound files.
const MUSIC_FOLDERS: [&str; 2] = ["music/8000", "music/default/8000"];

/// jemalloc, if it is installed. FreeSWITCH spends a fifth of a call's setup in glibc's allocator.
pub(super) fn allocator() -> Option<PathBuf> {
    let multiarch = format!("/usr/lib/{}-linux-gnu", std::env::consts::ARCH);
    let files = [&multiarch, "/usr/lib64"].map(|it| Path::new(it).join("libjemalloc.so.2"));
    files.into_iter().find(|file| file.exists())
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Installation {
    pub(super) binary: PathBuf,
    /// Changes when the binary is upgraded.
    stamp: String,
    pub(super) module_folder: PathBuf,
    /// Those to load, in order.
    pub(super) modules: Vec<String>,
    pub(super) sounds: PathBuf,
    pub(super) music: Option<PathBuf>,
}

/// The FreeSWITCH binary on the PATH, or in a usual place.
///
/// # Errors
/// Says how to install one.
pub fn find() -> Result<PathBuf, Error> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(BINARY_FOLDERS.map(PathBuf::from));
    folders.map(|folder| folder.join("freeswitch")).find(|it| it.is_file()).ok_or_else(|| {
        let install = Packages::of_this_system().freeswitch(&names(|need| need != Need::Extra));
        Error::Usage(format!(
            "FreeSWITCH is not installed, and fipple needs it for SIP and audio. Install it:\n  \
             {install}\nIf it is in an unusual place:  fipple up --freeswitch BINARY\n\
             To look around without it, on an emulated switch with no audio:  fipple demo"
        ))
    })
}

fn names(is_wanted: fn(Need) -> bool) -> Vec<&'static str> {
    MODULES.iter().filter(|(_, need)| is_wanted(*need)).map(|(name, _)| *name).collect()
}

/// Tells one version of a file from another.
pub fn stamp(file: &Path) -> String {
    let known = file.metadata().map(|it| format!("{} {}", it.len(), it.mtime()));
    format!("{} {}", file.display(), known.unwrap_or_default())
}

/// Refuses a path that FreeSWITCH would split or expand, in its XML or in a command.
pub fn check_path(path: &Path, flag: &str) -> Result<(), Error> {
    let is_plain = |c: &char| c.is_alphanumeric() || "/._-+@".contains(*c);
    path.to_string_lossy().chars().find(|c| !is_plain(c)).map_or(Ok(()), |odd| {
        Err(Error::Usage(format!(
            "FreeSWITCH cannot use {}, because the path contains {odd:?}. Choose another one with \
             {flag}",
            path.display()
        )))
    })
}

/// Refuses a directory without prompts.
pub fn check_sounds(sounds: &Path) -> Result<(), Error> {
    has_prompts(sounds).then_some(()).ok_or_else(|| {
        let prompts = sounds.join(PROMPTS);
        Error::Usage(format!("--sounds: there are no voicemail prompts in {}", prompts.display()))
    })
}

fn has_prompts(sounds: &Path) -> bool {
    ["voicemail", "digits"].iter().all(|kind| sounds.join(PROMPTS).join(kind).is_dir())
}

fn prefix_of(binary: &Path) -> &Path {
    binary.ancestors().nth(2).unwrap_or(binary)
}

impl Installation {
    /// What belongs to this binary.
    ///
    /// # Errors
    /// If it is gone, or lacks a module without which no call works.
    pub fn examine(binary: &Path, sounds: Option<&Path>) -> Result<Self, Error> {
        let wrong = |why: String| Error::Usage(format!("{} {why}", binary.display()));
        let binary = binary.canonicalize().ok().filter(|binary| binary.is_file());
        let fix = "Name the FreeSWITCH binary with `fipple up --freeswitch BINARY`";
        let binary = binary.ok_or_else(|| {
            wrong(format!("is missing, or the switch's user cannot read it. {fix}"))
        })?;
        let prefix = prefix_of(&binary);
        let found = MODULE_FOLDERS.iter().map(|name| prefix.join(name)).find(|it| it.is_dir());
        let module_folder =
            found.ok_or_else(|| wrong(format!("has no module directory. {fix}")))?;
        let has = |module: &str| module_folder.join(format!("{module}.so")).is_file();
        let mut missing = names(|need| need == Need::Required);
        missing.retain(|module| !has(module));
        if !missing.is_empty() {
            let fix = Packages::of_prefix(prefix).modules(&missing);
            return Err(wrong(format!("lacks {}. To fix it:  {fix}", missing.join(", "))));
        }
        let languages = LANGUAGES.split(' ').map(|language| format!("mod_say_{language}"));
        let modules = languages.chain(names(|_| true).into_iter().map(String::from));
        let modules = modules.filter(|module| has(module)).collect();
        let [plain, shared] = SOUND_FOLDERS.map(|name| prefix.join(name));
        let sounds = sounds.map_or(if plain.is_dir() { plain } else { shared }, Path::to_owned);
        check_path(&sounds, "--sounds")?;
        let music = MUSIC_FOLDERS.iter().map(|name| sounds.join(name)).find(|it| it.is_dir());
        let music = music.filter(|_| has("mod_local_stream"));
        Ok(Self { stamp: stamp(&binary), binary, module_folder, modules, sounds, music })
    }

    /// Changes whenever anything in it does.
    pub fn fingerprint(&self) -> String {
        format!("{:x}", md5::compute(format!("{self:?}")))
    }

    /// Those without which calls still work, for a switch with these codecs.
    pub(super) fn missing_modules(&self, codecs: &[String]) -> Vec<Problem> {
        let is_unused = |name| name == "mod_opus" && !codecs.iter().any(|codec| codec == "OPUS");
        let mut problems = Vec::new();
        for (name, need) in MODULES {
            if let Need::Wanted(effect) = need
                && !self.modules.iter().any(|module| module == name)
                && !is_unused(name)
            {
                problems.push(Problem::no_module(name, effect, &self.packages().modules(&[name])));
            }
        }
        problems
    }

    pub fn missing_prompts(&self) -> Option<Problem> {
        let install = || self.packages().sounds();
        (!has_prompts(&self.sounds)).then(|| Problem::no_prompts(&self.sounds, install()))
    }

    fn packages(&self) -> Packages {
        Packages::of_prefix(prefix_of(&self.binary))
    }
}

#[cfg(test)]
mod tests {
    use fipple_services::managed::folder::Folder;

    use super::*;

    fn examine(module_folder: &str, without: &[&str]) -> Result<Vec<String>, String> {
        let prefix = tempfile::tempdir().unwrap();
        let folder = Folder::at(prefix.path());
        folder.put("bin/freeswitch", "").unwrap();
        for module in names(|_| true).iter().filter(|module| !without.contains(module)) {
            folder.put(&format!("{module_folder}/{module}.so"), "").unwrap();
        }
        let found = Installation::examine(&prefix.path().join("bin/freeswitch"), None);
        let found = found.map_err(|error| error.to_string())?;
        let problems = found.missing_modules(&["PCMU".into()]);
        Ok(problems.into_iter().chain(found.missing_prompts()).map(|problem| problem.key).collect())
    }

    #[test]
    fn a_missing_part_is_an_error_only_if_calls_need_it() {
        let warnings = examine("mod", &["mod_fifo", "mod_flite", "mod_opus"]).unwrap();
        assert_eq!(warnings, ["switch_module/mod_fifo", "switch_prompts"]);
        let error = examine("lib/freeswitch/mod", &["mod_lua", "mod_hash"]).unwrap_err();
        assert!(
            error.contains("lacks mod_hash, mod_lua") && error.contains("modules.conf"),
            "{error}"
        );
    }
}
