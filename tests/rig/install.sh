# shellcheck shell=bash
# Installs what the tests need, outside the repository. Runs may do that at the same time.

repository=$(realpath "$(dirname "${BASH_SOURCE[0]}")/../..")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/fipple-tests
venv=$cache/venv
export PYTHONPYCACHEPREFIX=$cache/bytecode PATH=$PATH:/usr/sbin:/sbin:$cache/minio/bin
mkdir -p "$cache"

# pip_install NAME PACKAGE...
pip_install() (
    is_installed() { [ "$(cat "$venv/$1.installed" 2>/dev/null)" = "${*:2}" ]; }
    is_installed "$@" && return
    flock 9
    is_installed "$@" && return
    [ -x "$venv/bin/pip" ] || python3 -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check --no-compile "${@:2}"
    echo "${*:2}" >"$venv/$1.installed"
) 9>"$cache/lock"

# npm_install FOLDER PACKAGE...
npm_install() (
    flock 9
    [ "$(cat "$cache/$1/npm.installed" 2>/dev/null)" != "${*:2}" ] || return 0
    command -v npm >/dev/null || apt_install nodejs npm
    command -v npm >/dev/null || return 0
    npm install --prefix "$cache/$1" --no-audit --no-fund --silent "${@:2}"
    echo "${*:2}" >"$cache/$1/npm.installed"
) 9>"$cache/lock"

# Only as root on Debian. Elsewhere, the tests say what they lack.
apt_install() {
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

install_for() {
    case $1 in
        base) pip_install "$1" 'pytest==9.*' 'pytest-xdist==3.*' aiosmtpd websockets ;;
        bots) pip_install "$1" 'pipecat-ai[websocket,runner]' ;;
        openapi)
            pip_install "$1" schemathesis==4.32.5
            # The generator's own pins must not constrain the other suites.
            venv=$cache/generators pip_install "$1" openapi-python-client==0.29.1 mypy==1.20.2
            npm_install generators openapi-typescript@7.13.0 openapi-fetch@0.17.0 \
                typescript@5.9.3 @types/node@20.19.0
            ;;
        speech)
            XDG_CACHE_HOME=$cache "$repository/deploy/speech/serve" --download-only ||
                echo "The tests of deploy/speech will be skipped." >&2
            ;;
        sandbox)
            # shellcheck disable=SC2046 # One package on each line.
            pip_install "$1" $(cat "$repository/docs/examples/twilio/requirements.txt")
            ;;
        network) pip_install "$1" 'ansible-core==2.19.*' ;;
        rabbitmq) pip_install "$1" 'pika==1.*' ;;
        numbering)
            pip_install "$1" 'mypy==1.*' \
                "$(grep '^[^#]' "$repository/node/callflow/numbering/requirements.txt")"
            ;;
        storage)
            apt_install libfaketime
            if ! command -v minio >/dev/null && command -v micromamba >/dev/null; then
                micromamba create --quiet --yes --prefix "$cache/minio" --channel conda-forge \
                    minio-server
            fi
            ;;
    esac
}

install_all() {
    local name
    apt_install python3-venv iproute2 nftables conntrack dnsmasq-base keepalived busybox openssl \
        curl baresip-core linphone-cli sip-tester sox poppler-utils espeak-ng kamailio \
        kamailio-tls-modules postgresql pgbouncer rabbitmq-server twinkle-console tshark \
        prometheus
    for name in base network numbering rabbitmq sandbox openapi bots storage speech; do
        install_for $name
    done
    bash "$repository/tests/console/run" install
}
