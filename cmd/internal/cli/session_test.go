package cli

import "testing"

// TestSessions: what the commands about sessions print and do.
func TestSessions(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: calls, requires_session: on}]\n")
	s.refused(2, []string{"send", "calls", "--body", "x"}, "SessionMissing", "--session")
	for _, session := range []string{"a", "a", "b"} {
		s.must("send", "calls", "--body", session, "--session", session)
	}
	s.refused(2, []string{"receive", "calls"}, "SessionMissing", "--next-session")
	s.must("session", "state", "set", "calls", "a", "step", "2")
	if got := s.must("session", "state", "get", "calls", "a", "step").object(t); got["state_key"] != "step" || got["state_value"] != "2" {
		t.Errorf("state is %v", got)
	}
	if got := s.must("session", "list", "calls").lines(t); len(got) != 2 || got[0]["session_id"] != "a" || got[0]["ready"] != 2.0 || got[0]["state_keys"] != 1.0 {
		t.Errorf("sessions are %v", got)
	}
	if got := s.must("receive", "calls", "--next-session", "--max", "9").lines(t); len(got) != 2 || got[1]["session_id"] != "a" {
		t.Errorf("the next session gave %v", got)
	}
	if got := s.must("receive", "calls", "--session", "b").object(t); got["body"] != "b" {
		t.Errorf("session b gave %v", got)
	}
	s.must("session", "state", "clear", "calls", "a")
	if r := s.must("session", "list", "calls"); r.out != "" {
		t.Errorf("sessions are left: %s", r.out)
	}
}
