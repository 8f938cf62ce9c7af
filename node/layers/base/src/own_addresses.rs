//! This machine's IP addresses. A failure to list them is an error, never an empty list.

use std::net::IpAddr;

#[cfg(unix)]
use fipple_cluster::net::{InterfaceAddress, interface_addresses};

use crate::Error;

/// The addresses of all interfaces, except link-local ones.
///
/// # Errors
/// If the system does not list them, as in a sandbox without netlink.
#[cfg(unix)]
pub fn interfaces() -> Result<Vec<InterfaceAddress>, Error> {
    interface_addresses().map_err(Error::io("list this machine's addresses"))
}

/// The same without their subnets. Empty on Windows, which has no managed switch to tell apart.
///
/// # Errors
/// If the system does not list them.
pub fn ips() -> Result<Vec<IpAddr>, Error> {
    #[cfg(unix)]
    return Ok(interfaces()?.into_iter().map(|own| own.ip).collect());
    #[cfg(not(unix))]
    Ok(Vec::new())
}
