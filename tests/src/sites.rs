//! Sites behind routers of their own, in network namespaces of Linux.

use std::path::Path;
use std::process::{Command, Output};

/// What a router at home does: everything that leaves seems to come from the router, and nothing
/// comes in but answers.
const ROUTER: &str = "table ip home {
    chain translate { type nat hook postrouting priority 100; oifname outside masquerade random; }
    chain guard {
        type filter hook forward priority 0; policy drop;
        iifname inside accept; ct state established,related accept;
    }
}";

/// The last number of the first router's address in the internet.
const FIRST_ROUTER: usize = 101;

/// The internet, and homes behind routers that translate addresses and let nobody in. All is gone
/// when this is dropped.
///
/// In the internet a machine has any address of 203.0.113.0/24 that is asked for with
/// [`Sites::add_address`]. Each home has one machine, 192.168.1.2.
pub struct Sites {
    name: String,
    homes: usize,
}

impl Sites {
    /// Makes them.
    ///
    /// # Panics
    /// Without root, `ip` or `nft`. Tests that call this are `#[ignore]`d.
    pub fn build(homes: usize) -> Self {
        let sites = Self { name: format!("fipple-{}", std::process::id()), homes };
        sites.try_build().expect("this test needs root, ip and nft");
        sites
    }

    fn try_build(&self) -> Result<(), String> {
        let internet = self.internet();
        run("ip", &["netns", "add", &internet])?;
        self.run(
            &internet,
            "ip link set lo up; ip link add bridge type bridge; ip link set bridge up",
        )?;
        for home in 0..self.homes {
            let (router, home_name) = (self.router(home), self.home(home));
            run("ip", &["netns", "add", &router])?;
            run("ip", &["netns", "add", &home_name])?;
            let wiring = format!(
                "ip link add outside type veth peer name home{home} netns {internet}
                 ip link add inside type veth peer name lan netns {home_name}
                 ip address add 203.0.113.{}/24 dev outside; ip link set outside up
                 ip address add 192.168.1.1/24 dev inside; ip link set inside up
                 echo 1 > /proc/sys/net/ipv4/ip_forward
                 nft '{ROUTER}'",
                FIRST_ROUTER + home
            );
            self.run(&router, &wiring)?;
            self.run(
                &internet,
                &format!("ip link set home{home} master bridge; ip link set home{home} up"),
            )?;
            self.run(
                &home_name,
                "ip link set lo up; ip link set lan up; ip address add 192.168.1.2/24 dev lan
                 ip route add default via 192.168.1.1",
            )?;
        }
        Ok(())
    }

    /// The name of the internet's namespace.
    pub fn internet(&self) -> String {
        format!("{}-internet", self.name)
    }

    /// The name of a home's namespace.
    pub fn home(&self, number: usize) -> String {
        format!("{}-home-{number}", self.name)
    }

    fn router(&self, number: usize) -> String {
        format!("{}-router-{number}", self.name)
    }

    /// Gives the internet's machine one more address.
    ///
    /// # Panics
    /// If that fails.
    pub fn add_address(&self, address: &str) {
        let added = self.run(&self.internet(), &format!("ip address add {address}/24 dev bridge"));
        added.expect("an address can be added");
    }

    /// Runs a program in a namespace. `ip` execs the program, so killing the child process kills
    /// the program.
    pub fn command(namespace: &str, program: &Path) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", namespace]).arg(program);
        command
    }

    fn run(&self, namespace: &str, script: &str) -> Result<(), String> {
        run("ip", &["netns", "exec", namespace, "sh", "-ec", script])
    }
}

impl Drop for Sites {
    fn drop(&mut self) {
        let homes = (0..self.homes).flat_map(|home| [self.home(home), self.router(home)]);
        for namespace in homes.chain([self.internet()]) {
            let _never_made = run("ip", &["netns", "delete", &namespace]);
        }
    }
}

fn run(program: &str, arguments: &[&str]) -> Result<(), String> {
    match Command::new(program).args(arguments).output() {
        Ok(Output { status, .. }) if status.success() => Ok(()),
        Ok(Output { stderr, .. }) => Err(format!(
            "no network namespaces with nft: {}",
            String::from_utf8_lossy(&stderr).trim()
        )),
        Err(error) => Err(format!("{program} cannot be run: {error}")),
    }
}
