#!/usr/bin/env bash
# Shared by the package's checks. Mounts a disposable overlay of this machine's root file system on
# $root, with the package $1 as /fipple.deb, and again with a higher version as /newer.deb.
layer=$(mktemp -d)
root=$layer/root
remove_overlay() {
    umount -l "$root" 2>/dev/null || true
    umount "$layer" 2>/dev/null || true
    rmdir "$layer"
}
trap remove_overlay EXIT
if ! mount -t tmpfs tmpfs "$layer"; then
    echo "skipped: $0: this needs root, with permission to mount"
    exit 0
fi
mkdir -m 755 "$layer"/{upper,work,root}
if ! mount -t overlay overlay -o "lowerdir=/,upperdir=$layer/upper,workdir=$layer/work" \
    "$root"; then
    echo "skipped: $0: this machine does not support overlay mounts"
    exit 0
fi

cp "$1" "$root/fipple.deb"
dpkg-deb --raw-extract "$1" "$layer/newer"
sed -i 's/^Version: .*/&+1/' "$layer/newer/DEBIAN/control"
dpkg-deb --root-owner-group -Znone --build "$layer/newer" "$root/newer.deb" >/dev/null
