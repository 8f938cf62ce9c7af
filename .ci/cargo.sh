# shellcheck shell=bash
# The settings with which `.ci/run` and `.ci/thorough` share one debug build.

# The code does not change between these builds.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL-0}

CLIPPY_DRIVER=$(rustc --print sysroot)/bin/clippy-driver
export CLIPPY_DRIVER CLIPPY_ARGS=${CLIPPY_ARGS---deny=warnings}
export RUSTC_WORKSPACE_WRAPPER=$PWD/.ci/compiler
