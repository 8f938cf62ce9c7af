# shellcheck shell=bash
# What boot-malta and soak-malta share: an emulated router (24Kc processor, 64 MB, Linux, a disk for
# /data) at 10.74.0.2, in a network namespace of its own in which this machine is 10.74.0.1.
work=$PWD/target/cross/malta
program=$PWD/target/cross/mipsel-unknown-linux-musl/edge/fipple
release=${CARGO_TARGET_DIR:-$PWD/target}/release
for needed in "$program" "$release/fipple" "$release/fipple-sim"; do
    [ -x "$needed" ] || { echo "$needed is missing: build it first" >&2; exit 1; }
done

# Start over in a new network namespace, which the router's network card is attached to.
if [ -z "${BOOT_MALTA_NETWORK:-}" ]; then
    deploy/cross/tools qemu-system-mips busybox cpio e2fsprogs iproute2 jq squashfs-tools
    mkdir -p "$work"
    cc -O2 -Wall -shared -fPIC -o "$work/instructions.so" deploy/cross/instructions.c -lpthread
    [ -e "$work/modules/order" ] || deploy/cross/fetch-malta "$work"
    exec env BOOT_MALTA_NETWORK=own unshare --net "deploy/cross/${0##*/}" "$@"
fi
ip link set lo up
ip tuntap add dev router mode tap
ip address add 10.74.0.1/24 dev router
ip link set router up

data=$(mktemp -d)
pids=()
trap 'kill "${pids[@]}" 2>/dev/null || true; rm -rf "$data"' EXIT

# boot SECONDS [OPTION_OF_QEMU...]: boots the router with $data/token and the files in $data/root,
# and runs the script on standard input there. Prints the router's console.
boot() {
    local root=$data/root
    mkdir -p "$root"/{bin,proc,sys,dev,data,modules}
    cp "$work/busybox" "$root/bin/busybox"
    cp "$work"/modules/*.ko "$root/modules/"
    cp "$data/token" "$root/token"
    mkfs.ext4 -q "$data/disk" 64M >/dev/null
    cat >"$root/init" <<INIT
#!/bin/busybox sh
/bin/busybox --install -s /bin
export PATH=/bin
mount -t proc proc /proc
mount -t devtmpfs dev /dev
for module in $(cat "$work/modules/order"); do insmod /modules/\$module.ko; done
mount -t ext4 /dev/vda /data
ifconfig lo 127.0.0.1 up
ifconfig eth0 10.74.0.2 netmask 255.255.255.0 up
date -s @$(date +%s)
$(cat)
poweroff -f
INIT
    chmod +x "$root/init"
    (cd "$root" && find . | cpio --quiet --create --format=newc | gzip -1) >"$data/initrd.gz"
    # The disk's slot has its own interrupt. With a shared one, the network card hangs.
    timeout "$1" qemu-system-mipsel -M malta -cpu 24Kc -m 64 -nographic -vga none -no-reboot \
        -nic tap,ifname=router,script=no,downscript=no,model=pcnet -global pcnet.romfile= \
        -drive "file=$data/disk,format=raw,if=none,id=data" \
        -device virtio-blk-pci,drive=data,addr=0x14 \
        -kernel "$work/kernel" -initrd "$data/initrd.gz" "${@:2}" \
        -append "console=ttyS0 panic=-1 rdinit=/init quiet" </dev/null
}
