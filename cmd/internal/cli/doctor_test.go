package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// testedProduct is the name that the server under test should report.
func testedProduct() string {
	if strings.Contains(os.Getenv(redistest.BinaryVariable), "valkey") {
		return "valkey"
	}
	return "redis"
}

func TestDoctorNamesWhatIsUnavailable(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t, redistest.Persistent(), redistest.Config(`rename-command XSETID ""`))
	for url, wants := range map[string][]string{
		server.URL() + "/1": {"appendfsync always", "xsetid is not supported", "busy hosts can use Redis Functions"},
		server.User(t, "app", "+@all", "-@dangerous", "-wait", "~*", "&*"): {"info is denied", "durable queues do not work", "ACL SETUSER app +wait", "rises only when a host reconnects"},
		server.User(t, "nofunctions", "+@all", "-function", "~*", "&*"):    {"FUNCTION or FCALL is denied"},
	} {
		out := cli{t, url, "shop"}.must("doctor").out
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("%s: want %q in\n%s", url, want, out)
			}
		}
	}
	unfit := redistest.Start(t, redistest.Config(`rename-command XACK ""`))
	cli{t, unfit.URL(), "shop"}.refused(2, []string{"doctor"}, "xack is not supported")
	for _, command := range []string{"EVAL", "TIME"} {
		unfit := redistest.Start(t, redistest.Config(`rename-command `+command+` ""`))
		cli{t, unfit.URL(), "shop"}.refused(5, []string{"doctor"}, "check rename-command")
	}
}

func TestDoctorAsksForAMemoryLimit(t *testing.T) {
	t.Parallel()
	url, namespace := redistest.Shared(t).URL(), redistest.Namespace(t)
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: url, Namespace: namespace})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	for _, isDefault := range []bool{false, true} {
		report := model.HostReport{Name: "one:1", Monitors: []model.MonitorReport{{Queue: "q", DefaultBudget: isDefault}}}
		if err := b.PublishHost(t.Context(), report, time.Hour); err != nil {
			t.Fatal(err)
		}
		if out := (cli{t, url, namespace}).must("doctor").out; strings.Contains(out, "no limit on one:1") != isDefault {
			t.Errorf("with the default budget: %v\n%s", isDefault, out)
		}
	}
}

func TestDoctorAcceptsAClusterOverTLS(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	ca := redistest.NewAuthority(t)
	c := redistest.StartCluster(t, redistest.TLS(t, ca))
	cli{t, "rediss-cluster://" + c.Nodes[0].TLSAddr(), "shop"}.must("doctor", "--redis-ca", ca.File)
}

func TestReadinessNeedsWrites(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	admin := server.Client(t)
	p := cli{t, server.URL(), "shop"}.start("serve", "-f", writeFile(t, "f.yaml", "host: {http: '127.0.0.1:0'}\nqueues: [{name: q}]\n"))
	p.ready()
	_, port, _ := strings.Cut(server.Addr(), ":")
	for _, step := range []struct {
		command []any
		status  int
		text    string
	}{
		{[]any{"CONFIG", "SET", "min-replicas-to-write", 1}, 503, "writes are rejected"},
		{[]any{"CONFIG", "SET", "min-replicas-to-write", 0, "maxmemory", 1}, 200, "ready"},
		{[]any{"REPLICAOF", "127.0.0.1", port}, 503, "writes are rejected"},
	} {
		if err := admin.Do(t.Context(), step.command...).Err(); err != nil {
			t.Fatal(step.command, err)
		}
		awaitPage(t, httpOf(t, p)+"/readyz", step.status, step.text)
	}
	p.end()
}

func TestDoctorOnManagedServices(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "parley.yaml")
	if err := os.WriteFile(file, []byte("queues: [{name: orders}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, service := range redistest.Services {
		t.Run(service.Name, func(t *testing.T) {
			t.Parallel()
			start := func() (s cli, flags []string) {
				url, ca := service.Start(t)
				if ca != "" {
					flags = []string{"--redis-ca", ca}
				}
				return cli{t, url, "shop"}, flags
			}
			if service.EvictionPolicy != "" && !slices.Contains(service.Denied, "INFO") { // else the policy cannot be read
				s, flags := start()
				s.refused(2, append([]string{"doctor"}, flags...), "noeviction")
			}
			service.EvictionPolicy = ""
			s, flags := start()
			must := func(args ...string) string { // without INFO, each command warns
				r := s.run(append(args, flags...)...)
				if r.code != 0 {
					t.Fatalf("%v: exit %d: %s%s", args, r.code, r.out, r.err)
				}
				return r.out
			}
			if service.NotInScripts != "" {
				s.refused(2, []string{"doctor"}, "cannot call "+service.NotInScripts)
				return
			}
			if out := must("doctor"); !service.Cluster && len(service.Denied) == 0 && service.Name != "Upstash" {
				wantContains(t, out, "for a managed service see parley docs redis-servers")
			}
			must("apply", "-f", file)
			must("send", "orders", "--body", "first")
			wantContains(t, must("receive", "orders"), "first")
		})
	}
}

func TestDoctorTriesEachKindOfCall(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t)
	for command, want := range map[string]string{"scan": "SCAN failed", "multi": "transaction failed", "script": "transaction failed", "subscribe": "pub/sub failed"} {
		proxy := redistest.NewProxy(t, server.Addr())
		proxy.Rewrite(func(words []string) {
			if words[0] == command {
				words[0] = "unknown"
			}
		})
		cli{t, proxy.URL(), "shop"}.refused(2, []string{"doctor"}, want)
	}
	cli{t, server.URL(), "shop"}.must("doctor")
	if keys := server.Client(t).Keys(t.Context(), "*doctor*").Val(); len(keys) > 0 {
		t.Errorf("doctor left %v", keys)
	}
	server.Client(t).ConfigSet(t.Context(), "maxmemory", "1")
	if out := (cli{t, server.URL(), "shop"}).must("doctor").out; strings.Contains(out, "failed") {
		t.Errorf("a full Redis was taken for one that rejects a call:\n%s", out)
	}
}

func TestDoctorFindsHiddenShards(t *testing.T) {
	t.Parallel()
	url := redistest.StartSharded(t, "{shop/")
	cli{t, url, "shop"}.refused(2, []string{"doctor"}, "?sharded=true")
}
