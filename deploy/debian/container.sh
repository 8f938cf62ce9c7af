#!/usr/bin/env bash
# Boots systemd in the overlay of overlay.sh. The container has no route to any other network, and
# starts none of this machine's services.
: "${root:?}"
cgroup=$(findmnt --first-only --noheadings --types cgroup2 --output TARGET) || true
cgroup=${cgroup:+$cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/fipple-check-$$}
if [ ! -x /lib/systemd/systemd ] || ! mkdir "$cgroup"; then
    echo "skipped: $0: needs systemd's binaries, and permission to create a version 2 cgroup"
    exit 0
fi
init=
remove_container() {
    [ -z "$init" ] || cut_power
    find "$cgroup" -depth -type d -delete
    remove_overlay
}
trap remove_container EXIT

# In a chroot, so that no symbolic link can lead out of the overlay.
chroot "$root" sh -c 'rm -rf /etc/systemd/system/* /lib/systemd/system/*.wants \
    /lib/systemd/system-generators /etc/fstab /etc/resolv.conf'
systemctl --quiet --root "$root" add-wants sysinit.target systemd-journald.service

# Runs as PID 1 of the new namespaces. The kernel's settings, modules and clock are out of reach.
start_systemd() {
    cd "$1" || exit
    ip link set lo up
    ip link add lan up type veth peer name cable
    ip link set cable up
    ip address add 192.168.74.2/24 dev lan
    ip address add fd74::2/64 dev lan nodad
    mount -t proc proc proc
    mount --bind -o ro proc/sys proc/sys
    mount -t sysfs -o ro sysfs sys
    mount -t cgroup2 cgroup2 sys/fs/cgroup
    mount -t tmpfs -o mode=755 tmpfs run
    mount -t tmpfs -o mode=755 tmpfs dev
    cp -a /dev/{null,zero,full,random,urandom,tty} dev
    ln -s pts/ptmx dev/ptmx
    pivot_root . mnt
    umount -l /mnt
    exec setpriv --bounding-set -sys_boot,-sys_module,-sys_time,-sys_rawio \
        env -i container=other /lib/systemd/systemd --unit=multi-user.target
}

inside() {
    nsenter --target "$init" --mount --pid --net --uts --ipc \
        env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "$@" </dev/null
}

# Retries a command for a minute, and shows the output of the last attempt if that fails too.
eventually() {
    local deadline=$((SECONDS + 60))
    while [ $SECONDS -lt $deadline ]; do
        "$@" &>/dev/null && return
        sleep 0.3
    done
    "$@"
}

boot() {
    (
        own=$(mktemp -d -p "$cgroup")
        chmod 755 "$own"
        echo $BASHPID >"$own/cgroup.procs"
        exec unshare --mount --pid --net --uts --ipc --cgroup --kill-child \
            bash -ec "$(declare -f start_systemd); start_systemd '$root'"
    ) 2>"$root/boot.log" &
    container=$!
    # Until systemd runs, `inside` would reach this machine's own root.
    eventually pgrep --parent $container --exact systemd || { cat "$root/boot.log" >&2 && exit 1; }
    init=$(pgrep --parent $container)
    eventually inside systemctl is-active multi-user.target
}

shut_down() {
    inside systemctl start --no-block poweroff.target
    wait "$container" || true
    init=
}

cut_power() {
    kill -KILL "$init"
    wait "$container" 2>/dev/null || true
    init=
}
