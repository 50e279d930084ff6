package test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestADeadMasterIsNamedAndThatOfTheTokensFailsReadiness(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	cluster := redistest.StartCluster(t, redistest.Config("cluster-require-full-coverage no"))
	_, home := cluster.Owner(t, "{default}:tokens")
	other := (home + 1) % len(cluster.Nodes)
	// A port that the kernel chose could go to an outgoing connection before the host binds it.
	probes, apiAddr := fmt.Sprint("127.0.0.1:", must(redistest.FreePort())), fmt.Sprint("127.0.0.1:", must(redistest.FreePort()))
	x := newTracedHosts(t)
	x.redis = parley.Options{URL: "redis-cluster://" + strings.Join(cluster.Addrs(), ",")}
	const config = `
host: {http: "%s", api: {listen: "%s"}}
queues: [{name: a}, {name: b}, {name: c}, {name: d}]`
	c := x.start(fmt.Sprintf(config, probes, apiAddr)).Client()
	defer x.stop()
	awaitReadiness := func(want string) {
		redistest.Eventually(t, want, func() bool {
			response := must(http.Get("http://" + probes + "/readyz"))
			defer response.Body.Close()
			return strings.HasPrefix(string(must(io.ReadAll(response.Body))), want)
		})
	}
	wantNamed := func(err error, dead int) {
		text := fmt.Sprint(err)
		namedAlone := strings.Contains(text, cluster.Nodes[dead].Addr()) && strings.Count(text, "127.0.0.1") == 1
		if !namedAlone || strings.Contains(text, "tokens and definitions") != (dead == home) {
			t.Fatalf("without %s: %v", cluster.Nodes[dead].Addr(), err)
		}
	}
	awaitReadiness("ready")

	cluster.Nodes[other].Kill(t)
	var err error
	for _, queue := range []string{"a", "b", "c", "d"} {
		if _, err = inclient.Store(c).Send(t.Context(), queue, api.Outgoing{}); err != nil {
			break
		}
	}
	wantNamed(err, other)
	awaitReadiness("ready")
	cluster.Nodes[other].Restart(t)
	cluster.AwaitUsable(t)

	cluster.Nodes[home].Kill(t)
	_, err = parley.Open(t.Context(), x.redis)
	wantNamed(err, home)
	awaitReadiness("not ready: the API cannot read its tokens")
	request := must(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+apiAddr+"/v1/queues", nil))
	request.Header.Set("Authorization", "Bearer parley_unknown")
	response := must(http.DefaultClient.Do(request))
	defer response.Body.Close()
	problem := string(must(io.ReadAll(response.Body)))
	if !strings.Contains(problem, "tokens and definitions") || strings.Contains(problem, "127.0.0.1") {
		t.Errorf("the API must give the cause, but no address: %s", problem)
	}
	cluster.Nodes[home].Restart(t)
	cluster.AwaitUsable(t)
	awaitReadiness("ready")
}

func TestAStreamEndsWithItsTokenWhileTokensCannotBeRead(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := redistest.Start(t)
	a := admin.New(openAt(t, server.URL()))
	token := must(a.CreateToken(t.Context(), api.CreateTokenRequest{Name: "short", Role: api.RoleRead, TTL: 2 * time.Second}))
	stream, cancel := a.WhileAuthenticated(t.Context(), token.Secret)
	defer cancel()
	server.Kill(t)
	defer server.Restart(t)
	redistest.Eventually(t, "the stream ends", func() bool { return errors.Is(context.Cause(stream), broker.ErrUnauthenticated) })
}
