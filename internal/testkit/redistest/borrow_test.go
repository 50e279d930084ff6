package redistest

import (
	"strings"
	"testing"
)

func TestABorrowedServerKeepsOnlyItsScripts(t *testing.T) {
	ctx := t.Context()
	var leftover Client
	var digest, firstAddr string
	t.Run("the first borrower", func(first *testing.T) {
		s := Borrow(first)
		s.User(first, "alice", "+get")
		leftover, firstAddr = s.Client(t), s.Addr()
		digest = leftover.ScriptLoad(ctx, "return redis.call('SET', 'k', 'v')").Val()
		if err := leftover.EvalSha(ctx, digest, nil).Err(); err != nil {
			first.Fatal(err)
		}
	})
	s := Borrow(t)
	c := s.Client(t)
	if firstAddr == s.Addr() || strings.Contains(c.ClientList(ctx).Val(), "cmd=evalsha") {
		t.Error("a client of the first borrower still reaches the server")
	}
	if keys, users := c.DBSize(ctx).Val(), c.ACLUsers(ctx).Val(); keys != 0 || len(users) != 1 {
		t.Errorf("%d keys and the users %v are left", keys, users)
	}
	if stats := c.Info(ctx, "commandstats").Val(); strings.Contains(stats, "evalsha") {
		t.Errorf("the first borrower's commands still count:\n%s", stats)
	}
	if err := c.EvalSha(ctx, digest, nil).Err(); err != nil {
		t.Errorf("the script is not kept: %v", err)
	}
	if Borrow(t).Pid() == s.Pid() {
		t.Error("one server is lent twice at once")
	}
}

func TestAnAlteredServerIsNotLentAgain(t *testing.T) {
	for name, alter := range map[string]func(*testing.T, *Server){
		"killed":       func(t *testing.T, s *Server) { s.Kill(t) },
		"reconfigured": func(t *testing.T, s *Server) { s.Client(t).ConfigSet(t.Context(), "maxmemory", "1gb") },
		"restricted":   func(t *testing.T, s *Server) { s.Client(t).ACLSetUser(t.Context(), "default", "-xadd") },
	} {
		var altered *Server
		t.Run(name, func(t *testing.T) {
			altered = Borrow(t)
			alter(t, altered)
		})
		if Borrow(t).Pid() == altered.Pid() || altered.proc.alive() {
			t.Errorf("a %s server is lent again, or still runs", name)
		}
	}
}
