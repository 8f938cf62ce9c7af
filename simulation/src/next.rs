//! `fipple-next`: a node that can speak a later version of the protocol between nodes, so that
//! tests can upgrade a cluster node by node.

use std::process::ExitCode;

fn main() -> ExitCode {
    fipple::cluster::next::allow();
    fipple::cli::main()
}
