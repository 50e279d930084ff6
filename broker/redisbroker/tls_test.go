package redisbroker

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// overTLS are the options of a client that trusts a.
func overTLS(a *redistest.Authority, url string) Options {
	return Options{URL: url, Namespace: "ns", Credentials: Credentials{CA: a.File}}
}

// wantUsable sends through a new client and receives.
func wantUsable(t *testing.T, opt Options) {
	t.Helper()
	b, err := Open(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = b.Close() }()
	names := []string{"a", "b", "c", "d"} // on a Cluster: on several nodes
	var defs broker.Definitions
	for _, n := range names {
		defs.Queues = append(defs.Queues, broker.DefaultQueue(n, false))
	}
	if _, err := b.Apply(t.Context(), defs, false); err != nil {
		t.Fatal(err)
	}
	for _, n := range names {
		if _, err := b.Send(t.Context(), n, broker.Outgoing{Body: []byte("x")}); err != nil {
			t.Fatal(err)
		}
		got, err := b.Receive(t.Context(), n, model.ReceiveOptions{Max: 1, Top: 1})
		if err != nil || len(got) != 1 {
			t.Fatalf("received %v from %s, %v", got, n, err)
		}
		if _, err := b.Settle(t.Context(), n, got[0].Token, model.Settlement{Unit: got[0].Unit}); err != nil {
			t.Fatal(err)
		}
	}
}

// TestCertificates: right ones are enough, and each wrong one, of the server or of the client, is told with its remedy.
func TestCertificates(t *testing.T) {
	a, stranger := redistest.NewAuthority(t), redistest.NewAuthority(t)
	right := redistest.Start(t, redistest.TLS(t, a))
	cert, key := a.Issue(t, redistest.Expired)
	expired := redistest.Start(t, redistest.TLSWith(a, cert, key))
	mutual := redistest.Start(t, redistest.TLS(t, a), redistest.Config("tls-auth-clients yes"))
	client := func(of *redistest.Authority, edit func(*x509.Certificate)) Credentials {
		cert, key := of.Issue(t, edit)
		return Credentials{CA: a.File, Cert: cert, Key: key}
	}
	for _, tc := range []struct {
		name string
		at   *redistest.Server
		with Credentials
		want string // "": it works
	}{
		{"the right authority", right, Credentials{CA: a.File}, ""},
		{"the right name", right, Credentials{CA: a.File, ServerName: "localhost"}, ""},
		{"no authority", right, Credentials{}, "that this machine does not trust"},
		{"a strange authority", right, Credentials{CA: stranger.File}, "pass its CA certificate with --redis-ca"},
		{"another name", right, Credentials{CA: a.File, ServerName: "redis.shop"}, "a certificate for another name"},
		{"an expired server", expired, Credentials{CA: a.File}, "renew it"},
		{"a client's certificate", mutual, client(a, nil), ""},
		{"no client's certificate", mutual, Credentials{CA: a.File}, "requires a client certificate: pass one with --redis-cert"},
		{"a client's of a stranger", mutual, client(stranger, nil), "does not accept the client's certificate (unknown certificate authority)"},
		{"an expired client's", mutual, client(a, redistest.Expired), "does not accept the client's certificate (expired certificate)"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			opt := Options{URL: "rediss://" + tc.at.TLSAddr(), Namespace: redistest.Namespace(t), Credentials: tc.with}
			if tc.want == "" {
				wantUsable(t, opt)
				return
			}
			_, err := Open(t.Context(), opt)
			if !errors.Is(err, broker.ErrUnreachable) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %q", err, tc.want)
			}
			if _, err := Inspect(t.Context(), opt); !errors.Is(err, broker.ErrUnreachable) || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("a look says %v, want %q", err, tc.want)
			}
		})
	}
}

// TestReconnect: a client goes on with a new password and a new authority; what does not work changes nothing.
func TestReconnect(t *testing.T) {
	a := redistest.NewAuthority(t)
	s := redistest.Start(t, redistest.TLS(t, a))
	s.User(t, "app", "~*", "&*", "+@all")
	opt := overTLS(a, "rediss://app@"+s.TLSAddr())
	opt.Credentials.Password = "pw"
	b, err := Open(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	// Who is known by an old password stays connected until he is made to connect again.
	again := func() error {
		s.Client(t).Do(t.Context(), "CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
		return b.Ping(t.Context())
	}
	if err := s.Client(t).Do(t.Context(), "ACL", "SETUSER", "app", "resetpass", ">new").Err(); err != nil {
		t.Fatal(err)
	}
	if err := again(); !errors.Is(err, broker.ErrUnreachable) || !strings.Contains(err.Error(), "rejected the credentials") {
		t.Errorf("with the old password: %v", err)
	}
	for _, tc := range []struct {
		change func(*Options)
		want   string
	}{
		{func(o *Options) { o.Credentials.Password = "wrong" }, "rejected the credentials"},
		{func(o *Options) { o.Credentials.Password, o.Credentials.CA = "new", redistest.NewAuthority(t).File }, "does not trust"},
		{func(o *Options) { o.URL = "rediss://app@127.0.0.1:1" }, "restart to use another server"},
	} {
		bad := opt
		tc.change(&bad)
		if err := b.Reconnect(t.Context(), bad); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("got %v, want %q", err, tc.want)
		}
		if err := b.Ping(t.Context()); err == nil {
			t.Error("what was refused is used")
		}
	}
	opt.Credentials.Password = "new"
	if err := b.Reconnect(t.Context(), opt); err != nil {
		t.Fatal(err)
	}
	if err := again(); err != nil {
		t.Errorf("with the new password: %v", err)
	}
}

// TestSentinelsOverTLS with a password of their own, and what is wrong with either of them.
func TestSentinelsOverTLS(t *testing.T) {
	a := redistest.NewAuthority(t)
	master := redistest.Start(t, redistest.TLS(t, a))
	master.StartReplica(t, redistest.TLS(t, a))
	s := redistest.StartSentinel(t, master, redistest.TLS(t, a), redistest.Password("s3ntinel"))
	opt := overTLS(a, s.TLSURL())
	opt.Credentials.SentinelPassword = "s3ntinel"
	wantUsable(t, opt)
	master.User(t, "off", "off", "~*", "&*", "+@all")
	for _, tc := range []struct {
		name   string
		change func(*Options)
		want   string
	}{
		{"no password", func(o *Options) { o.Credentials.SentinelPassword = "" }, "requires a password: set PARLEY_REDIS_SENTINEL_PASSWORD"},
		{"a wrong one", func(o *Options) { o.Credentials.SentinelPassword = "wr0ng" }, "rejected the credentials: check --redis-sentinel-user"},
		{"no TLS", func(o *Options) { o.URL, o.Credentials.CA = strings.Replace(o.URL, "rediss", "redis", 1), "" }, "speaks TLS: use rediss"},
		{"a stranger's certificate", func(o *Options) { o.Credentials.CA = "" }, "does not trust"},
		{"another master", func(o *Options) { o.URL += "x" }, "does not monitor a master"},
		{"no Sentinel", func(o *Options) { o.URL = "rediss-sentinel://" + master.TLSAddr() + "/main" }, "is not a Sentinel"},
		{"a user of the master that is off", func(o *Options) { o.URL = strings.Replace(o.URL, "://", "://off:pw@", 1) }, "rejected the credentials: check the user in the URL, that it is enabled"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			bad := opt
			tc.change(&bad)
			_, err := Open(t.Context(), bad)
			if err == nil || !strings.Contains(err.Error(), tc.want) || strings.Contains(err.Error(), "wr0ng") {
				t.Errorf("got %v, want %q", err, tc.want)
			}
		})
	}
}

// TestThePasswordOfSentinelsIsRenewed: who asks for the master, after the old password has gone, does so with the new one.
func TestThePasswordOfSentinelsIsRenewed(t *testing.T) {
	master := redistest.Start(t)
	master.StartReplica(t)
	s := redistest.StartSentinel(t, master, redistest.Password("s3ntinel"))
	opt := Options{URL: s.URL(), Credentials: Credentials{SentinelPassword: "s3ntinel"}}
	b, err := Open(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	do := func(c redistest.Client, command ...any) {
		t.Helper()
		if err := c.Do(t.Context(), command...).Err(); err != nil {
			t.Fatalf("%v: %v", command, err)
		}
	}
	sentinel := redis.NewClient(&redis.Options{Addr: s.Addr(), Password: "s3ntinel", PoolSize: 1, DisableIdentity: true})
	t.Cleanup(func() { _ = sentinel.Close() })
	reached := func(when string) {
		t.Helper()
		do(sentinel, "CLIENT", "KILL", "TYPE", "normal")
		do(master.Client(t), "CLIENT", "KILL", "TYPE", "normal")
		redistest.Eventually(t, "the master is reached "+when, func() bool { return b.Ping(t.Context()) == nil })
	}
	do(sentinel, "ACL", "SETUSER", "default", ">n3xt")
	reached("with the old password")
	opt.Credentials.SentinelPassword = "wr0ng"
	if err := b.Reconnect(t.Context(), opt); err == nil || !strings.Contains(err.Error(), "rejected the credentials: check --redis-sentinel-user") {
		t.Errorf("a wrong password: got %v", err)
	}
	reached("after a wrong password")
	opt.Credentials.SentinelPassword = "n3xt"
	if err := b.Reconnect(t.Context(), opt); err != nil {
		t.Fatal(err)
	}
	do(sentinel, "ACL", "SETUSER", "default", "<s3ntinel")
	reached("with the new password")
}

// TestARestartOverMutualTLS: a server that is killed under load comes back. Its clients show a certificate, and may do what they need.
func TestARestartOverMutualTLS(t *testing.T) {
	tier.Slow(t)
	a := redistest.NewAuthority(t)
	rights, err := LeastRights(Options{URL: "redis://app@127.0.0.1", Namespace: "ns"})
	if err != nil {
		t.Fatal(err)
	}
	user := "user app on >pw " + strings.Join(strings.Fields(rights.Line())[3:], " ") // ACL SETUSER would not survive
	s := redistest.Start(t, redistest.Persistent(), redistest.TLS(t, a), redistest.Config("tls-auth-clients yes"), redistest.Config(user))
	opt := overTLS(a, "rediss://app:pw@"+s.TLSAddr())
	opt.Credentials.Cert, opt.Credentials.Key = a.Issue(t, nil)
	_, slowest := failovers(t)
	x := startTraffic(t, opt, slowest)
	failUnderLoad(t, x, s, s, nil, func() {
		s.Kill(t)
		s.Restart(t)
	})
}

// TestAFailoverOverTLS: a Sentinel replaces a master that is killed under load.
func TestAFailoverOverTLS(t *testing.T) {
	tier.Slow(t)
	a := redistest.NewAuthority(t)
	keeps := redistest.Config("aof-disable-auto-gc yes")
	master := redistest.Start(t, redistest.Persistent(), keeps, redistest.TLS(t, a))
	replica := master.StartReplica(t, redistest.Persistent(), keeps, redistest.TLS(t, a))
	s := redistest.StartSentinel(t, master, redistest.TLS(t, a))
	_, slowest := failovers(t)
	x := startTraffic(t, overTLS(a, s.TLSURL()), slowest)
	failUnderLoad(t, x, master, replica, nil, func() {
		master.Kill(t)
		s.Miss(t)
		s.Await(t, replica)
		s.Forget(t)
	})
}

// TestAClusterOverTLS of three masters with a replica each, one of which takes over from a master that is killed under load.
func TestAClusterOverTLS(t *testing.T) {
	tier.Slow(t)
	a := redistest.NewAuthority(t)
	c := redistest.StartCluster(t, redistest.Persistent(), redistest.TLS(t, a))
	url := "rediss-cluster://"
	var addrs []string
	for _, n := range c.Nodes {
		addrs = append(addrs, n.TLSAddr())
	}
	opt := overTLS(a, url+strings.Join(addrs, ","))
	wantUsable(t, opt)
	_, slowest := failovers(t)
	x := startTraffic(t, opt, slowest)
	at := slices.Index(addrs, masterOf(t, x.b, "q"))
	replicas := make([]*redistest.Server, len(c.Nodes))
	for i := range c.Nodes {
		replicas[i] = c.AddReplica(t, i, redistest.Persistent(), redistest.TLS(t, a))
	}
	failLagging(t, x, c.Nodes[at], replicas[at], c.Nodes, func() {})
}
