//! What root does on Linux for a machine that takes over another's address.

#![expect(clippy::disallowed_methods, reason = "this is the seam")]

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::{fs, io};

use socket2::{Domain, Protocol, Socket, Type};

const TCP_HEADER_BYTES: u8 = 20;

/// Lets a standby listen on an address that it does not have yet. Its ARP requests then name only
/// its own address: with the shared one, they would draw the traffic away from its holder.
///
/// # Errors
/// Without root, or in a container whose `/proc/sys` is read-only.
pub fn allow_foreign_addresses() -> io::Result<()> {
    for (name, value) in [("ip_nonlocal_bind", "1"), ("conf/all/arp_announce", "2")] {
        let path = format!("/proc/sys/net/ipv4/{name}");
        if fs::read_to_string(&path)?.trim() != value {
            fs::write(path, value)?;
        }
    }
    Ok(())
}

/// Broadcasts a gratuitous ARP request on the interface with this index and hardware address.
///
/// # Errors
/// Without root.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "socket2 has no link-layer addresses")]
pub fn announce(address: Ipv4Addr, index: i32, hardware: [u8; 6]) -> io::Result<()> {
    const ETHERNET_IPV4_REQUEST: [u8; 8] = [0, 1, 8, 0, 6, 4, 0, 1];
    let mut storage = socket2::SockAddrStorage::zeroed();
    // SAFETY: the storage has room for any address, and gets the family and length of this one.
    let everybody = unsafe {
        let link = storage.view_as::<libc::sockaddr_ll>();
        (link.sll_family, link.sll_ifindex) = (libc::AF_PACKET as u16, index);
        link.sll_protocol = (libc::ETH_P_ARP as u16).to_be();
        (link.sll_halen, link.sll_addr) = (6, [0xff; 8]);
        socket2::SockAddr::new(storage, size_of::<libc::sockaddr_ll>() as libc::socklen_t)
    };
    let address = address.octets();
    let request = [&ETHERNET_IPV4_REQUEST[..], &hardware, &address, &[0; 6], &address].concat();
    Socket::new(Domain::PACKET, Type::DGRAM, None)?.send_to(&request, &everybody).map(drop)
}

/// # Errors
/// Always: a pair needs Linux.
#[cfg(not(target_os = "linux"))]
pub fn announce(_: Ipv4Addr, _: i32, _: [u8; 6]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Sends an empty ACK on each TCP connection of a dead switch, given by its own port and the peer.
/// The peer answers, the machine that has the address now resets the connection, and so a phone
/// learns at once that it needs a new one.
///
/// # Errors
/// Without root.
pub fn provoke_resets(own: Ipv4Addr, connections: &[(u16, SocketAddr)]) -> io::Result<()> {
    let socket = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::TCP))?;
    // The address may have left this machine.
    #[cfg(target_os = "linux")]
    socket.set_ip_transparent_v4(true)?;
    socket.bind(&SocketAddrV4::new(own, 0).into())?;
    for (port, peer) in connections {
        let SocketAddr::V4(peer) = *peer else { continue };
        // A NAT passes only numbers that look old, and one of these pairs does.
        for numbers in [[0, 0], [0, 1 << 31], [1 << 31, 0], [1 << 31, 1 << 31]] {
            let segment = empty_ack(SocketAddrV4::new(own, *port), peer, numbers);
            let _unreachable = socket.send_to(&segment, &SocketAddrV4::new(*peer.ip(), 0).into());
        }
    }
    Ok(())
}

/// Sends a UDP datagram from a port that another process holds.
///
/// # Errors
/// Without root, or for a privileged port, which that process could not have bound either.
pub fn send_from(own: SocketAddrV4, to: SocketAddr, payload: &[u8]) -> io::Result<()> {
    const UDP_HEADER_BYTES: usize = 8;
    let length = u16::try_from(UDP_HEADER_BYTES + payload.len()).map_err(io::Error::other)?;
    if own.port() < 1_024 {
        return Err(io::ErrorKind::PermissionDenied.into());
    }
    let socket = Socket::new(Domain::IPV4, Type::RAW, Some(Protocol::UDP))?;
    socket.bind(&SocketAddrV4::new(*own.ip(), 0).into())?;
    // IPv4 allows a checksum of zero.
    let header = [own.port(), to.port(), length, 0].map(u16::to_be_bytes);
    let datagram = [header.as_flattened(), payload].concat();
    socket.send_to(&datagram, &SocketAddr::new(to.ip(), 0).into()).map(drop)
}

fn empty_ack(from: SocketAddrV4, to: SocketAddrV4, numbers: [u32; 2]) -> Vec<u8> {
    const ACK: u8 = 0x10;
    let ports = [from.port(), to.port()].map(u16::to_be_bytes);
    let rest = [(TCP_HEADER_BYTES / 4) << 4, ACK, 4, 0, 0, 0, 0, 0];
    let mut segment =
        [ports.as_flattened(), numbers.map(u32::to_be_bytes).as_flattened(), &rest].concat();
    let pseudo = [from.ip().octets(), to.ip().octets(), [0, 6, 0, TCP_HEADER_BYTES]];
    let words = pseudo.as_flattened().chunks(2).chain(segment.chunks(2));
    let sum: u32 = words.map(|word| u32::from(u16::from_be_bytes([word[0], word[1]]))).sum();
    segment[16..18].copy_from_slice(&(!((sum % 0xffff) as u16)).to_be_bytes());
    segment
}
