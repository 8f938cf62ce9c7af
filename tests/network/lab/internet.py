"""The internet, with DNS and STUN, and the NAT routers of sites."""

import contextlib
import sys
from pathlib import Path

from rig.waiting import wait_for

from .hosts import Host
from .links import Shape, Uplink

PUBLIC, PUBLIC6 = "203.0.113", "2001:db8"

# The last byte of each name's public address.
NAMES = {"stun.freeswitch.org": 1, "pbx.test": 10, "sip.telco.test": 50}


class Gateway(Host):
    """The default gateway of a /24, and optionally of a /64."""

    def __init__(self, lab, name, lan, lan6):
        super().__init__(lab, name)
        self.lan, self.lan6 = lan, lan6
        # By default, a bridge takes its lowest port's MAC, and a new host would cut off the others.
        self.sh(f"""ip link add lan address 02:00:00:00:00:01 type bridge
                    ip link set lan up; ip addr add {lan}.1/24 dev lan
                    sysctl -q net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1""")
        if lan6:
            self.sh(f"ip addr add {lan6}::1/64 dev lan")

    def host(self, name, number):
        """A new machine on this network, whose address ends in `number`."""
        return self.connect(Host(self.lab, name), number)

    def ipv6_host(self, name, number):
        """The same without IPv4."""
        host = self.host(name, number)
        host.sh("ip -4 addr flush eth0")
        host.ip, host.resolver = None, "resolv6.conf"
        return host

    def wire(self, host, number, interface):
        """Gives a host an interface on this network, without a route. Returns its address."""
        self.sh(f"""ip link add port{number} type veth peer name {interface} netns {host.namespace}
                    ip link set port{number} master lan up""")
        host.sh(f"ip link set {interface} up; ip addr add {self.lan}.{number}/24 dev {interface}")
        return f"{self.lan}.{number}"

    def lease(self, host, number):
        """DHCP gives a host another address."""
        host.ip = f"{self.lan}.{number}"
        host.sh(f"""ip -4 addr flush eth0; ip addr add {host.ip}/24 dev eth0
                    ip route replace default via {self.lan}.1""")

    def connect(self, host, number):
        host.ip = self.wire(host, number, "eth0")
        host.sh(f"ip route add default via {self.lan}.1")
        if self.lan6:
            host.ip6 = f"{self.lan6}::{number}"
            host.sh(f"ip addr add {host.ip6}/64 dev eth0; ip route add default via {self.lan6}::1")
        return host

    @contextlib.contextmanager
    def unplugged(self, host):
        """Meanwhile the host is silent. Killing its processes would leave its kernel answering."""
        port = f"port{host.ip.rpartition('.')[2]}"
        # Outside the bridge, the port would still answer ARP for the router.
        self.sh(f"ip link set {port} nomaster arp off")
        try:
            yield
        finally:
            self.sh(f"ip link set {port} master lan arp on")


class Internet(Gateway):
    def __init__(self, lab):
        super().__init__(lab, "internet", PUBLIC, f"{PUBLIC6}:0")
        self.sh("ip route add blackhole default; ip -6 route add blackhole default")
        self.dns = None
        self.uplinks = {}
        self.publish("")
        self.start("stun", f"{sys.executable} {Path(__file__).with_name('stun.py')} {PUBLIC}.1")

    def uplink(self, host):
        """The link of a public host or a router, which can then be given a `Shape`."""
        port = f"port{host.ip.rpartition('.')[2]}"
        if port not in self.uplinks:
            self.uplinks[port] = Uplink(self, port)
        return self.uplinks[port]

    def impair(self, host, delay_ms, loss):
        """Gives a host's uplink a delay in each direction, and loses that share of its packets."""
        self.uplink(host).shape(Shape(delay_ms=delay_ms, loss=loss))

    def publish(self, zone_file, ttl=30):
        """Serves its SRV, A and AAAA records, besides `NAMES`."""
        records = [f"--host-record={name},{PUBLIC}.{last}" for name, last in NAMES.items()]
        for line in zone_file.splitlines():
            match [word.rstrip(".") for word in line.split()]:
                case [name, _, "IN", "SRV", priority, weight, port, target]:
                    records.append(f"--srv-host={name},{target},{port},{priority},{weight}")
                case [name, _, "IN", "A" | "AAAA", address]:
                    records.append(f"--host-record={name},{address}")
        if self.dns:
            self.dns.terminate()
            self.dns.wait()
        flags = (
            f"-d -C /dev/null --no-resolv --no-hosts --local=/#/ --local-ttl={ttl} --log-queries"
        )
        self.dns = self.start("dns", f"dnsmasq {flags} {' '.join(records)}")
        wait_for("DNS starts", lambda: "started" in (self.folder / "dns.log").read_text())


class Router(Gateway):
    """NAT with random ports, no forwarding and no hairpinning.

    With `exposes`, it is a cloud's 1:1 NAT for the host with that number.
    """

    def __init__(self, internet, name, number, lan, exposes=None, ipv6=False):
        super().__init__(internet.lab, name, lan, ipv6 and f"{PUBLIC6}:{number}")
        internet.connect(self, number)
        if ipv6:
            internet.sh(f"ip route add {self.lan6}::/64 via {self.ip6}")
        inbound = f"iif eth0 dnat to {lan}.{exposes};" if exposes else ""
        outbound = "oif eth0 masquerade" + ("" if exposes else " random")
        self.sh(f"""nft 'table ip nat {{
            chain inbound {{ type nat hook prerouting priority -100; {inbound} }}
            chain outbound {{ type nat hook postrouting priority 100; {outbound}; }}
            chain own {{ type filter hook input priority 0; iif eth0 drop; }}
        }}'""")
        self.forgets_after(120)

    def vlan(self, name, number, lan):
        """Another private network of this site, routed without NAT."""
        other = self.connect(Gateway(self.lab, name, lan, None), number)
        self.sh(f"ip route add {lan}.0/24 via {other.ip}")
        return other

    def forward(self, host, ports, protocol="udp"):
        """Forwards ports, such as "5080, 16384-32768"."""
        rule = f"iif eth0 {protocol} dport {{ {ports} }} dnat to {host.ip}"
        self.sh(f"nft 'add rule ip nat inbound {rule}'")

    def block_inbound_ipv6(self):
        """Lets in only the replies to what its hosts have sent, as home routers do."""
        self.sh("""nft 'table ip6 firewall { chain inbound {
            type filter hook forward priority 0; iif eth0 ct state new drop;
        }; }'""")

    def vpn(self, other):
        """Routes between the private networks of two sites, without NAT."""
        self.sh(f"ip link add vpn type veth peer name vpn netns {other.namespace}")
        for near, far in ((self, other), (other, self)):
            near.sh("ip link set vpn up")
            near.sh(f"ip route add {far.lan}.0/24 via {far.lan}.1 dev vpn onlink")

    def forgets_after(self, seconds):
        """Sets how long an idle UDP mapping lasts."""
        key = "net.netfilter.nf_conntrack_udp_timeout"
        self.sh(f"sysctl -q {key}={min(seconds, 30)} {key}_stream={seconds}")

    def renumber(self, number):
        """The provider assigns another public address."""
        self.ip = f"{PUBLIC}.{number}"
        self.sh(f"""ip -4 addr flush eth0; ip addr add {self.ip}/24 dev eth0
                    ip route replace default via {PUBLIC}.1; conntrack -F""")

    def cut(self):
        """The uplink silently drops everything."""
        self.sh("""nft 'table inet cut {
            chain uplink { type filter hook forward priority 0; iif lan oif lan accept; drop; }
        }'""")

    def heal(self):
        self.sh("nft delete table inet cut")
