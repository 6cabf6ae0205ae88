//! Ports that no other test can take, also while their server restarts.

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use rustix::{
    io::{FdFlags, fcntl_setfd},
    net::{AddressFamily, SocketType, bind, getsockname, socket, sockopt::set_socket_reuseaddr},
};

/// Returns an address on loopback whose port belongs to the caller until this process ends.
///
/// A socket holds the port without listening. Linux then gives it to nobody who requests a free port, but lets a server
/// bind it by its number. Other systems refuse that, so there the port is only free now.
///
/// # Panics
///
/// If the system has no port left.
#[must_use]
pub fn reserved_address() -> SocketAddr {
    let reserve = || {
        let holder = socket(AddressFamily::INET, SocketType::STREAM, None)?;
        fcntl_setfd(&holder, FdFlags::CLOEXEC)?;
        bind(&holder, &SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0))?;
        // After the bind, so that the system does not choose a port which it regards as shared.
        set_socket_reuseaddr(&holder, true)?;
        let address = SocketAddr::try_from(getsockname(&holder)?)?;
        if cfg!(target_os = "linux") {
            std::mem::forget(holder);
        }
        rustix::io::Result::Ok(address)
    };
    reserve().expect("a port is free")
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::reserved_address;

    #[test]
    fn a_reserved_port_takes_its_server_and_is_given_to_nobody_else() {
        let reserved = Vec::from_iter((0..20).map(|_| reserved_address()));
        for address in reserved.iter().chain(&reserved) {
            let _server = TcpListener::bind(address).unwrap();
            TcpStream::connect(address).unwrap();
        }
        let free = || TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        assert!((0..20_000).all(|_| !reserved.contains(&free())));
    }
}
