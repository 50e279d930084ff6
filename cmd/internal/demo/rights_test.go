package demo

import (
	"bytes"
	"strings"
	"testing"

	"parley/broker/redisbroker"
	"parley/client"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestTheStoryNeedsTheLeastRights tells it on a real server, as a user who may do exactly what Parley says that it needs.
func TestTheStoryNeedsTheLeastRights(t *testing.T) {
	tier.Slow(t)
	const namespace = "demo"
	s := redistest.Start(t)
	opt := redisbroker.Options{URL: s.URL(), Namespace: namespace}
	rights, err := redisbroker.LeastRights(opt)
	if err != nil {
		t.Fatal(err)
	}
	opt.URL = s.User(t, "app", strings.Fields(rights.Line())[3:]...)
	c, err := client.Open(t.Context(), client.Options{URL: opt.URL, Namespace: namespace})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	var out bytes.Buffer
	if err := Run(t.Context(), c, &out, compiled.Dir(), nil); err != nil {
		t.Errorf("%v\n%s", err, out.String())
	}
	if refused := s.Client(t).ACLLog(t.Context(), 10).Val(); len(refused) != 0 {
		t.Errorf("these calls were refused: %v", refused)
	}
}
