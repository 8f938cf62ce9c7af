# shellcheck shell=bash
# What the packages contain, and how it is packed. For use in the top folder.

version() { sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml | head -n 1; }

# The binary that writes the man pages would reject this variable, which is not a setting.
export -n FIPPLE_MANUAL

# Every file gets this time, so that the same commit and binary give the same checksum.
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 1767225600)}
export SOURCE_DATE_EPOCH

# For builds: crates with C code would be rebuilt after each commit, and so would all that use them.
forget_commit_time() { unset SOURCE_DATE_EPOCH; }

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

# shipped_link PAGE TEXT LINK MANUAL DEPLOYMENT: prints a link of a copied page as the package needs
# it. For a file that the package lacks, that is its path in the source.
shipped_link() {
    local source=${1#"$4"/} path=${3%%#*} target shipped
    [ -e "./$source" ] || source=deploy/${1#"$5"/}
    target=$(realpath -m --relative-to=. "$(dirname "$source")/$path")
    shipped=$4/$target
    [[ $target != deploy/* ]] || shipped=$5/${target#deploy/}
    if [ -e "$shipped" ]; then
        echo "[$2]($(realpath --relative-to="${1%/*}" "$shipped")${3#"$path"})"
    else
        echo "$2 (in the source: \`$target\`)"
    fi
}

# mend_links MANUAL [DEPLOYMENT]: for the destinations of copy_manual and copy_deployment.
mend_links() {
    local page text link mended
    find "$@" -name '*.md' | sort -u | while read -r page; do
        text=$(<"$page")
        while read -r link; do
            [ ! -e "${page%/*}/${link%%#*}" ] || continue
            [[ $text =~ \[([^][]*)\]\("$link"\) ]] || continue
            mended=$(shipped_link "$page" "${BASH_REMATCH[1]}" "$link" "$1" "${2-$1}")
            text=${text/"${BASH_REMATCH[0]}"/"$mended"}
        done < <(grep -oP '\]\(\K[^):]+(?=\))' "$page")
        printf '%s\n' "$text" >"$page"
    done
}

# split_symbols OBJCOPY BINARY STRIPPED: moves the symbols to STRIPPED.debug, where backtraces,
# debuggers and profilers look for them.
split_symbols() {
    mkdir -p "${3%/*}"
    "$1" --only-keep-debug "$2" "$3.debug"
    chmod 644 "$3.debug"
    # The old file may be running.
    "$1" --strip-all --add-gnu-debuglink="$3.debug" "$2" "$3.new"
    mv "$3.new" "$3"
}

# pack FOLDER ARCHIVE
pack() {
    # Renamed when complete, so that an interrupted run does not leave half an archive.
    tar --create --numeric-owner --owner=0 --group=0 --mode=go+rX,go-w --sort=name \
        --mtime="@$SOURCE_DATE_EPOCH" --directory "${1%/*}" "${1##*/}" |
        gzip -9n >"$2.part"
    mv "$2.part" "$2"
}
