# shellcheck shell=bash
# Shared by the suites that use pytest. Their `run` scripts source it.

runner=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=$runner PATH=$PATH:/usr/sbin:/sbin

# prepare_pytest SUITE [PACKAGE...]: installs pytest and the packages into the virtual environment
# `$environment`, enters tests/SUITE, and sets the array `pytest` to the command.
prepare_pytest() {
    local packages=('pytest==8.*' "${@:2}")
    environment=${XDG_CACHE_HOME:-$HOME/.cache}/fipple-tests/$1
    if [ "$(cat "$environment/installed" 2>/dev/null)" != "${packages[*]}" ]; then
        python3 -m venv "$environment"
        "$environment/bin/pip" install --quiet --disable-pip-version-check "${packages[@]}"
        echo "${packages[*]}" >"$environment/installed"
    fi
    cd "$runner/../$1" || return
    # shellcheck disable=SC2034
    pytest=("$environment/bin/pytest" -p no:cacheprovider -p report_skips)
}

# Sets SWITCH_KEY to a file in `$environment`. Each new FreeSWITCH would otherwise spend ten seconds
# generating keys.
prepare_switch_key() {
    export SWITCH_KEY=$environment/rsa.pem
    [ -e "$SWITCH_KEY" ] || openssl req -x509 -newkey rsa:4096 -nodes -days 3650 -subj /CN=lab \
        -keyout "$SWITCH_KEY" -out "$SWITCH_KEY" 2>/dev/null
}
