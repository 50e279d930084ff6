package outbound

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
)

func TestGuard(t *testing.T) {
	guard := Guard{
		Allowed: prefixes("10.1.0.0/16", "169.254.0.0/16", "fd00::/8"),
		Broker:  []netip.AddrPort{netip.MustParseAddrPort("10.1.0.9:6379"), netip.MustParseAddrPort("[::ffff:127.0.0.1]:6380")},
	}
	const allowed, isPrivate, never, isBroker = "", "private address", "link-local", "is the broker"
	for _, c := range []struct{ host, addr, want string }{
		{"api.test", "203.0.113.7:443", allowed},
		{"api.test", "[2001:db8::1]:443", allowed},
		{"api.test", "[64:ff9b::203.0.113.7]:443", allowed},
		{"api.test", "127.0.0.1:80", isPrivate},
		{"api.test", "[::1]:80", isPrivate},
		{"api.test", "[::ffff:127.0.0.1]:80", isPrivate},
		{"api.test", "[::127.0.0.1]:80", isPrivate},
		{"api.test", "[64:ff9b::10.0.0.1]:80", isPrivate},
		{"api.test", "[2002:7f00:1::]:80", isPrivate},
		{"api.test", "10.2.0.1:80", isPrivate},
		{"api.test", "172.31.0.1:80", isPrivate},
		{"api.test", "172.32.0.1:80", allowed},
		{"api.test", "192.168.1.1:80", isPrivate},
		{"api.test", "100.64.0.1:80", isPrivate},
		{"api.test", "[fc00::1]:80", isPrivate},
		{"api.test", "10.1.2.3:80", allowed},
		{"10.2.0.1", "10.2.0.1:80", allowed},
		{"10.2.0.1", "10.2.0.2:80", isPrivate},
		{"::1", "[::1]:80", allowed},
		{"localhost", "127.0.0.1:80", allowed},
		{"localhost", "10.2.0.1:80", isPrivate},
		{"2130706433", "127.0.0.1:80", isPrivate},
		{"169.254.1.1", "169.254.1.1:80", never},
		{"api.test", "[::ffff:169.254.1.1]:80", never},
		{"api.test", "[64:ff9b::169.254.1.1]:80", never},
		{"api.test", "[fe80::1%eth0]:80", never},
		{"api.test", "[fd00:ec2::1]:80", never},
		{"0.0.0.0", "0.0.0.0:80", never},
		{"::", "[::]:80", never},
		{"api.test", "224.0.0.1:80", never},
		{"api.test", "255.255.255.255:80", never},
		{"10.1.0.9", "10.1.0.9:6379", isBroker},
		{"10.1.0.9", "10.1.0.9:8080", allowed},
		{"127.0.0.2", "127.0.0.2:6380", isBroker},
		{"localhost", "[::1]:6380", isBroker},
	} {
		err := guard.Check(c.host, netip.MustParseAddrPort(c.addr))
		if c.want == allowed && err != nil || c.want != allowed && (!errors.Is(err, ErrDenied) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s at %s: got %v, want %q", c.host, c.addr, err, c.want)
		}
	}
}

// recorder is a network that connects to nothing. Each lookup returns the next answer.
type recorder struct {
	mu      sync.Mutex
	answers [][]string
	dialled []string
}

func (r *recorder) network() *Network {
	return &Network{
		Resolve: func(context.Context, string) (ips []netip.Addr, _ error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			for _, text := range r.answers[0] {
				ips = append(ips, netip.MustParseAddr(text))
			}
			r.answers = r.answers[1:]
			return ips, nil
		},
		Dial: func(_ context.Context, addr netip.AddrPort) (net.Conn, error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.dialled = append(r.dialled, addr.String())
			return nil, errors.New("recorded")
		},
	}
}

func TestARebindingNameIsCheckedAtEachDial(t *testing.T) {
	r := &recorder{answers: [][]string{{"203.0.113.7"}, {"127.0.0.1"}, {"10.0.0.1", "203.0.113.8", "169.254.1.1", "203.0.113.9"}}}
	x := newTester(t, Options{Network: r.network()}, "https://api.test")
	for i, want := range []error{ErrUnreachable, ErrDenied, ErrUnreachable} {
		if _, err := x.get(x.session(), "https://api.test"); !errors.Is(err, want) {
			t.Errorf("call %d: got %v, want %v", i, err, want)
		}
	}
	slices.Sort(r.dialled)
	if want := []string{"203.0.113.7:443", "203.0.113.8:443", "203.0.113.9:443"}; !slices.Equal(r.dialled, want) {
		t.Errorf("dialled %v, want %v", r.dialled, want)
	}
}

func TestAProxyGetsGrantedNamesButNotTheBroker(t *testing.T) {
	proxy := serve(t, func(w writer, r request) {
		_, _ = w.Write([]byte(r.URL.String() + " " + r.Header.Get("Proxy-Authorization")))
	})
	proxyURL, _ := url.Parse(proxy.URL)
	proxyURL.User = url.UserPassword("a", "b")
	network := &Network{Proxy: proxyURL, Broker: func() []netip.AddrPort { return []netip.AddrPort{netip.MustParseAddrPort("192.0.2.1:6379")} }}
	x := newTester(t, Options{Network: network}, "http://api.test", "http://192.0.2.1:6379")
	if resp, err := x.get(x.session(), "http://api.test/x"); err != nil || string(resp.Body) != "http://api.test/x Basic YTpi" {
		t.Errorf("got %+v, %v", resp, err)
	}
	for _, denied := range []string{"http://other.test", "http://192.0.2.1:6379"} {
		if _, err := x.get(x.session(), denied); !errors.Is(err, ErrDenied) {
			t.Errorf("%s: got %v", denied, err)
		}
	}
}

func TestDeniedAndMeshRanges(t *testing.T) {
	const gke, allMeshes = "34.118.224.0/20", "240.240.0.0/16 169.254.171.0/24 fd00:ec2:80::/64"
	const broad = "0.0.0.0/0 240.0.0.0/4 169.254.0.0/16 fd00:ec2::/32"
	for _, c := range []struct {
		allow, deny, ip  string
		named, anyPublic bool // whether each kind of grant dials it
	}{
		{"", gke, "34.118.240.1", true, true},
		{"", gke, "34.118.224.1", false, false},
		{"", gke, "::ffff:34.118.224.1", false, false},
		{"", gke, "64:ff9b::34.118.224.1", false, false},
		{"", "::ffff:34.118.224.0/116", "34.118.224.1", false, false},
		{"", "64:ff9b::/96", "64:ff9b::203.0.113.7", false, false},
		{gke, gke, "34.118.224.1", false, false},
		{"34.118.224.0/24", gke, "34.118.224.1", true, false},
		{"10.0.0.0/8", "10.1.0.0/16", "10.1.0.1", false, false},
		{allMeshes, "", "240.240.0.1", true, false},
		{allMeshes, "", "169.254.171.1", true, false},
		{allMeshes, "", "fd00:ec2:80::1", true, false},
		{allMeshes, "240.240.0.1/32", "240.240.0.1", false, false},
		{"240.240.1.0/24", "", "240.240.1.1", true, false},
		{"240.240.1.0/24", "", "240.240.2.1", false, false},
		{broad, "", "240.240.0.1", false, false},
		{broad, "", "169.254.171.1", false, false},
		{broad, "", "fd00:ec2:80::1", false, false},
		{allMeshes + " 169.254.169.254/32", "", "169.254.169.254", false, false},
		{allMeshes + " 169.254.170.2/32", "", "169.254.170.2", false, false},
		{allMeshes + " fd00:ec2::254/128", "", "fd00:ec2::254", false, false},
	} {
		for publicOnly, want := range map[bool]bool{false: c.named, true: c.anyPublic} {
			r := &recorder{answers: [][]string{{c.ip}}}
			network := r.network()
			network.Allowed, network.Denied = prefixes(strings.Fields(c.allow)...), prefixes(strings.Fields(c.deny)...)
			_, err := guarded{network, publicOnly}.dialGuarded(t.Context(), "tcp", "api.test:443")
			if dialled := len(r.dialled) > 0; dialled != want || errors.Is(err, ErrDenied) == want {
				t.Errorf("%+v, public only %v: dialled %v, %v", c, publicOnly, r.dialled, err)
			}
		}
	}
}
