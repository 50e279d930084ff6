package test

import (
	"os"
	"strings"
	"testing"

	"parley"
	"parley/client"
	"parley/internal/testkit/redistest"
)

func TestReloadNamesOptionsAndNoFlags(t *testing.T) {
	t.Parallel()
	ca := redistest.NewAuthority(t)
	redis := redistest.Start(t, redistest.TLS(t, ca))
	c := must(parley.Open(t.Context(), parley.Options{URL: "rediss://" + redis.TLSAddr(), Credentials: client.Credentials{CA: ca.File}}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet})
	s.HandleFunc("in", commit)
	check(s.Start(t.Context()))
	defer s.Shutdown(t.Context())

	check(os.WriteFile(ca.File, []byte("no certificate"), 0o600))
	if err := s.Reload(t.Context()); err == nil || strings.Contains(err.Error(), "--redis") || !strings.Contains(err.Error(), "Credentials.CA") {
		t.Errorf("got %v", err)
	}
}
