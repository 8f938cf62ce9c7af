//! How FreeSWITCH and its parts are installed on each system.

use std::path::Path;

use fipple_base::error::OPENWRT_RELEASE;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Packages {
    Alpine,
    Debian,
    FreeBsd,
    Homebrew,
    Nix,
    OpenWrt,
    Source,
}

const SOURCE: &str = "build it from https://github.com/signalwire/freeswitch with its default \
                      modules, and finish with `make install sounds-install moh-install`";

impl Packages {
    pub(super) fn of_this_system() -> Self {
        let marks = [
            ("/etc/alpine-release", Self::Alpine),
            (OPENWRT_RELEASE, Self::OpenWrt),
            ("/etc/NIXOS", Self::Nix),
            ("/bin/freebsd-version", Self::FreeBsd),
            ("/System/Library", Self::Homebrew),
            ("/etc/debian_version", Self::Debian),
        ];
        let found = marks.into_iter().find(|(mark, _)| Path::new(mark).exists());
        found.map_or(Self::Source, |(_, packages)| packages)
    }

    /// Where the FreeSWITCH under this prefix came from.
    pub(super) fn of_prefix(prefix: &Path) -> Self {
        match Self::of_this_system() {
            _ if prefix.iter().any(|part| part == "Cellar") => Self::Homebrew,
            _ if prefix.starts_with("/nix") => Self::Nix,
            Self::FreeBsd => Self::FreeBsd,
            system if prefix == Path::new("/usr") => system,
            _ => Self::Source,
        }
    }

    /// How to install all of it, with these modules.
    pub(super) fn freeswitch(self, modules: &[&str]) -> String {
        let homebrew = "with Homebrew, which needs no account:  brew install freeswitch";
        match self {
            Self::Alpine => self.sounds().replace("add", "add freeswitch"),
            Self::Debian => format!(
                "{homebrew}\n  or from SignalWire's repository, which needs a free account:  {} \
                 freeswitch-sounds-en-us-callie freeswitch-music-default\n  or {SOURCE}",
                self.modules(modules).replace("install", "install freeswitch"),
            ),
            Self::FreeBsd => "pkg install freeswitch".into(),
            Self::Homebrew => "brew install freeswitch".into(),
            Self::Nix => "nix-env -iA nixos.freeswitch".into(),
            Self::OpenWrt => self.modules(modules),
            Self::Source => format!("{homebrew}\n  or {SOURCE}"),
        }
    }

    pub(super) fn modules(self, modules: &[&str]) -> String {
        let package = |module: &&str| format!(" freeswitch-{}", module.replace('_', "-"));
        let packages: String = modules.iter().map(package).collect();
        match self {
            Self::Debian => format!("sudo apt install{packages}"),
            Self::OpenWrt if Path::new("/usr/bin/apk").exists() => format!("apk add{packages}"),
            Self::OpenWrt => format!("opkg install{packages}"),
            Self::Alpine => "apk fix freeswitch".into(),
            Self::Homebrew => "brew reinstall freeswitch".into(),
            _ => format!("enable {} in modules.conf, and rebuild FreeSWITCH", modules.join(", ")),
        }
    }

    pub(super) fn sounds(self) -> &'static str {
        match self {
            Self::Alpine => {
                "apk add freeswitch-sounds-en-us-callie-8000 freeswitch-sounds-music-8000"
            }
            Self::Debian => {
                "sudo apt install freeswitch-sounds-en-us-callie freeswitch-music-default"
            }
            Self::Homebrew => "brew reinstall freeswitch",
            Self::Source => "`make sounds-install moh-install` in FreeSWITCH's source tree",
            _ => "from https://github.com/freeswitch/freeswitch-sounds/releases",
        }
    }
}
