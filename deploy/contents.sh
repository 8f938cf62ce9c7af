# shellcheck shell=bash
# What the Debian package and the tarball contain besides the binary. For use in the top folder.

version() { sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -n 1; }

# The binary that writes the man pages would reject this variable, which is not a setting.
export -n FIPPLE_MANUAL

# Every file gets this time, so that the same commit and binary give the same checksum.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 1767225600)}
export SOURCE_DATE_EPOCH

# copy DESTINATION PATH...: in a clone, only what Git tracks, and no stray key or cache beside it.
copy() {
    local file mode
    { git ls-files --error-unmatch "${@:2}" 2>/dev/null || find "${@:2}" -type f; } |
        while read -r file; do
            [ -x "$file" ] && mode=755 || mode=644
            [ "${file##*/}" = check ] || install -D -m $mode "$file" "$1/$file"
        done
}

copy_manual() { copy "$1" {ARCHITECTURE,CHANGELOG,CONTRIBUTING,README}.md docs; }

# copy_deployment DESTINATION [FOLDER...]
copy_deployment() (
    cd deploy && copy "$@" freeswitch grafana prometheus proxy speech taxes
)
