# shellcheck shell=bash
# Runs and times the stages of a check script. The script defines a function `stage_NAME` for each,
# including `stage_all`, and ends with `main "$@"`.

PATH=$PATH:/usr/sbin:/sbin

# step TITLE COMMAND...: a failed step fails the script, but the remaining steps still run.
step() (
    printf '\n=== %s (after %d s)\n' "$1" "$SECONDS"
    local TIMEFORMAT='%0R %0U %0S' times=$scratch/times.$BASHPID status wall user system failed=
    # Not `COMMAND || ...`, which would turn off `set -e` inside a function.
    set +e
    { time { (set -e; "${@:2}") 2>&1; }; } 2>"$times"
    status=$?
    [ $status = 0 ] || { failed="FAILED: " && touch "$scratch/failed" && echo "$failed$1"; }
    read -r wall user system < <(tail -n 1 "$times")
    printf '%7d %7d  %s\n' "$wall" $((user + system)) "$failed$1" >>"$scratch/table"
)

# once TITLE COMMAND...: a step that several stages need. If it fails, the script ends.
once() {
    local done=$scratch/done.${1//[^a-zA-Z]/}
    [ -e "$done" ] || step "$1" and_touch "$done" "${@:2}"
    [ -e "$done" ] || exit 1
}

and_touch() {
    "${@:2}"
    touch "$1"
}

# beside COMMAND...: runs steps in the background. `join_all` prints their output.
beside() {
    "$@" >"$scratch/output.${#background[@]}" 2>&1 &
    background+=("$!")
}

# in_spare_time STAGE...: for `beside`. Uses only the CPU time that other steps leave.
in_spare_time() {
    renice -n 19 -p "$BASHPID" >/dev/null
    stages "$@"
}

# Waits for the steps that were started last with `beside`, and prints their output.
join_last() {
    local number=$((${#background[@]} - 1))
    wait "${background[number]}" || touch "$scratch/failed"
    cat "$scratch/output.$number"
    unset "background[number]"
}

join_all() {
    while [ ${#background[@]} -gt 0 ]; do join_last; done
}

# Installs the missing ones, as root on Debian. Elsewhere, the tests say what they lack.
install_packages() {
    local package missing=()
    { [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; } || return 0
    for package; do
        [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] ||
            missing+=("$package")
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    apt-get update -qq
    # RUNLEVEL keeps servers from starting: the tests start their own.
    DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 \
        apt-get install -qq -y --no-install-recommends "${missing[@]}" >/dev/null
}

stages() {
    local name
    for name; do "stage_$name"; done
}

kill_trees() {
    local process children
    for process; do
        mapfile -t children < <(pgrep -P "$process")
        kill "$process" 2>/dev/null || true
        kill_trees "${children[@]}"
    done
}

main() {
    local name script=${0##*/}
    if [ "${1-}" != --unchecked ]; then
        for name; do
            declare -F "stage_$name" >/dev/null && continue
            echo "usage: .ci/$script [STAGE...]" >&2
            echo "stages: $(compgen -A function stage_ | sed s/stage_// | xargs)" >&2
            exit 2
        done
        exec python3 .ci/check-skips "$script" bash ".ci/$script" --unchecked "${@:-all}"
    fi
    scratch=$(mktemp -d) background=()
    trap 'kill_trees "${background[@]}"; rm -rf "$scratch"' EXIT
    stages "${@:2}"
    join_all
    printf '\n%7s %7s  %s\n' seconds CPU step
    cat "$scratch/table"
    printf '%7d %7s  in all\n' "$SECONDS" ''
    [ ! -e "$scratch/failed" ]
}
