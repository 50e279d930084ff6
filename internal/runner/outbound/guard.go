package outbound

import (
	"fmt"
	"net/netip"
	"slices"
)

// Guard decides which addresses may be dialled. A grant names a host, but whoever controls that name chooses its address.
type Guard struct {
	Allowed []netip.Prefix   // private ranges that granted names may resolve to
	Broker  []netip.AddrPort // never dialled
	// PublicOnly denies every private address, whatever Allowed has and however the host is written.
	PublicOnly bool
	// Denied ranges are never dialled, except for a smaller range within them that Allowed has.
	Denied []netip.Prefix
}

func prefixes(texts ...string) []netip.Prefix {
	all := make([]netip.Prefix, len(texts))
	for i, text := range texts {
		all[i] = netip.MustParsePrefix(text)
	}
	return all
}

var (
	// forbidden are link-local, multicast and unspecified addresses, and the cloud metadata services outside those ranges.
	forbidden = prefixes("0.0.0.0/8", "169.254.0.0/16", "224.0.0.0/3", "100.100.100.200/32", "168.63.129.16/32", "192.0.0.192/32",
		"::/128", "fe80::/10", "ff00::/8", "fd00:ec2::/32", "fd20:ce::254/128")
	// private are the other ranges that are not reachable from the internet, or that tunnel to an address we cannot see.
	private = prefixes("10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "172.16.0.0/12", "192.0.0.0/24", "192.168.0.0/16", "198.18.0.0/15",
		"::/96", "::ffff:0:0:0/96", "64:ff9b:1::/48", "2001::/32", "2002::/16", "fc00::/7", "fec0::/10")
	// meshes are the forbidden ranges in which Istio and VPC Lattice put services. They contain no metadata service.
	meshes = prefixes("240.240.0.0/16", "169.254.171.0/24", "fd00:ec2:80::/64")
	nat64  = netip.MustParsePrefix("64:ff9b::/96")
)

func within(ranges []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(p netip.Prefix) bool { return p.Contains(ip) })
}

// effective returns the address that a connection to ip reaches: IPv4 for its mapped and NAT64 forms.
func effective(ip netip.Addr) netip.Addr {
	ip = ip.WithZone("").Unmap()
	if nat64.Contains(ip) {
		bytes := ip.As16()
		return netip.AddrFrom4([4]byte(bytes[12:]))
	}
	return ip
}

// narrowest returns the length of the longest prefix that contains ip, or -1. An IPv4 range may be written in its mapped form.
func narrowest(ranges []netip.Prefix, ip netip.Addr) int {
	const mappedBits = 96
	bits := -1
	for _, p := range ranges {
		if p.Addr().Is4In6() {
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-mappedBits)
		}
		if p.Contains(ip) {
			bits = max(bits, p.Bits())
		}
	}
	return bits
}

// denies reports whether Denied blocks ip.
func (g Guard) denies(ip netip.Addr) bool {
	denied := narrowest(g.Denied, ip)
	return denied >= 0 && (g.PublicOnly || narrowest(g.Allowed, ip) <= denied)
}

// Check returns an ErrDenied unless the granted host, a name or an IP address, may be dialled at addr. It is a pure function.
func (g Guard) Check(host string, addr netip.AddrPort) error {
	ip := effective(addr.Addr())
	named, _ := netip.ParseAddr(host)
	isBroker := func(b netip.AddrPort) bool {
		server := effective(b.Addr())
		return b.Port() == addr.Port() && (server == ip || ip.IsLoopback() && (server.IsLoopback() || server.IsUnspecified()))
	}
	mesh := slices.IndexFunc(meshes, func(p netip.Prefix) bool { return p.Contains(ip) })
	inMesh := mesh >= 0
	switch {
	case !ip.IsValid() || within(forbidden, ip) && !inMesh:
		return fmt.Errorf("%w: %s is a link-local, metadata, multicast or reserved address, which plugins can never call", ErrDenied, ip)
	case slices.ContainsFunc(g.Broker, isBroker):
		return fmt.Errorf("%w: %s is the broker, which plugins can never call", ErrDenied, addr)
	case g.denies(ip) || g.denies(addr.Addr().WithZone("").Unmap()): // the second differs for NAT64
		return fmt.Errorf("%w: %s has the address %s, which is in host.outbound.deny_networks", ErrDenied, host, addr.Addr())
	case g.PublicOnly && (inMesh || within(private, ip)):
		return fmt.Errorf("%w: %s has the private address %s, and http:https://* allows only public ones", ErrDenied, host, ip)
	case inMesh && narrowest(g.Allowed, ip) < meshes[mesh].Bits():
		return fmt.Errorf("%w: %s has the service mesh address %s; add %s, or a range within it, to host.outbound.allow_networks",
			ErrDenied, host, ip, meshes[mesh])
	case !within(private, ip), effective(named) == ip, host == "localhost" && ip.IsLoopback(), within(g.Allowed, ip):
		return nil
	}
	return fmt.Errorf("%w: %s resolves to the private address %s; add its range to host.outbound.allow_networks, or grant and call the IP address",
		ErrDenied, host, ip)
}
