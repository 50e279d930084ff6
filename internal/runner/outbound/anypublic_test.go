package outbound

import (
	"errors"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
)

func TestTheGrantOfAnyPublicAddressIsWrittenOneWay(t *testing.T) {
	t.Parallel()
	g, err := ParseGrant("https://*")
	if err != nil || !g.AnyPublic() || g.String() != "https://*" {
		t.Fatalf("got %v, %v", g, err)
	}
	for _, text := range []string{"http://*", "*", "https://*:8443", "https://*.*", "https://*/hooks", "https://*."} {
		if _, err := ParseGrant(text); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
	for _, text := range []string{"https://a.test", "https://10.0.0.1", "https://*.a.test"} { // a manifest could ask for these
		if named, _ := ParseGrant(text); g.Covers(named) || named.Covers(g) {
			t.Errorf("%s and https://* cover one another", text)
		}
	}
}

func TestAnyPublicDialsOnlyPublicAddresses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		url, resolved string
		dialled       []string
	}{
		{"https://a.test/x", "203.0.113.7", []string{"203.0.113.7:443"}},
		{"https://A.test.:8443/x", "10.1.0.1 203.0.113.7", []string{"203.0.113.7:8443"}},
		{"https://[2001:db8::1]", "", []string{"[2001:db8::1]:443"}},
		{"http://a.test", "203.0.113.7", nil},
		{"https://a.test", "10.1.0.1", nil}, // in allow_networks
		{"https://a.test", "::ffff:10.1.0.1 64:ff9b::10.1.0.1 fd00::1 169.254.1.1", nil},
		{"https://10.1.0.1", "", nil},
		{"https://[::1]", "", nil},
		{"https://[::ffff:127.0.0.1]", "", nil},
		{"https://localhost", "127.0.0.1", nil},
		{"https://2130706433", "127.0.0.1", nil},
		{"https://a.test@192.168.0.1", "", nil},
	} {
		r := &recorder{answers: [][]string{strings.Fields(c.resolved)}}
		network := r.network()
		network.Allowed = prefixes("10.0.0.0/8", "127.0.0.0/8")
		x := newTester(t, Options{Network: network}, "https://*")
		if _, err := x.get(x.session(), c.url); errors.Is(err, ErrDenied) != (c.dialled == nil) || !slices.Equal(r.dialled, c.dialled) {
			t.Errorf("%s at %s: dialled %v, with %v", c.url, c.resolved, r.dialled, err)
		}
	}
}

func TestAnyPublicReusesNoConnectionOfANamedGrant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, network := newPipeServer(t)
		network.Resolve, network.Allowed = (&recorder{answers: [][]string{{"10.0.0.1"}, {"10.0.0.1"}}}).network().Resolve, prefixes("10.0.0.0/8")
		x := newTester(t, Options{Network: network}, "https://*", "https://example.com")
		if _, err := x.get(x.session(), "https://example.com"); err != nil {
			t.Fatal(err)
		}
		x.rules.Grants = x.rules.Grants[:1] // as the next version of the plugin
		if _, err := x.get(x.session(), "https://example.com"); !errors.Is(err, ErrDenied) || server.dialled.Load() != 1 {
			t.Errorf("got %v on %d connections", err, server.dialled.Load())
		}
	})
}

func TestAnyPublicThroughAProxy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		url           string
		filters, want bool
	}{
		{"https://a.test", false, false},
		{"https://a.test", true, true},
		{"https://10.0.0.1", true, false},
		{"https://localhost", true, false},
		{"https://a.localhost", true, false},
	} {
		n := guarded{&Network{Proxy: &url.URL{}, ProxyFiltersAddresses: c.filters, Allowed: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0")}}, true}
		req, _ := NewRequest("", c.url, nil)
		if _, err := n.viaProxy(wireRequest(t.Context(), &Call{}, req)); (err == nil) != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

func TestIdleHTTP2ConnectionsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, network := newPipeServer(t)
		x := newTester(t, Options{Network: network}, "https://*")
		x.client.pool.maxIdle = 8
		for i := range 30 {
			if _, err := x.get(x.session(), "https://c"+strconv.Itoa(i)+".example.com"); err != nil {
				t.Fatal(err)
			}
			if synctest.Wait(); server.open.Load() > x.client.pool.maxIdle {
				t.Fatalf("%d connections are open after %d destinations", server.open.Load(), i+1)
			}
		}
	})
}
