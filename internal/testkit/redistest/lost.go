package redistest

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Written is how much of its history a [Persistent] server has on disk: all that
// it has answered.
func (s *Server) Written(t testing.TB) int64 {
	t.Helper()
	info, err := os.Stat(s.history(t))
	if err != nil {
		t.Fatalf("redistest: %v", err)
	}
	return info.Size()
}

// Lose kills the server and starts it as it was when [Server.Written] said
// written: it has lost its last writes, as a replica that lagged at a failover
// has, or a machine that lost its power. The clients that it answered know of
// them.
func (s *Server) Lose(t testing.TB, written int64) {
	t.Helper()
	s.proc.stop()
	commands, err := os.ReadFile(s.history(t))
	if err == nil {
		err = os.Truncate(s.history(t), wholeTransactions(commands[:min(written, int64(len(commands)))]))
	}
	if err != nil {
		t.Fatalf("redistest: %v", err)
	}
	s.Restart(t)
}

// Tear kills the server and starts it as after a power loss: its file ends at the
// first 4 KiB boundary from written on, usually in the middle of a transaction.
func (s *Server) Tear(t testing.TB, written int64) {
	t.Helper()
	const page = 4096
	s.proc.stop()
	boundary := (written + page - 1) / page * page
	if err := os.Truncate(s.history(t), min(boundary, s.Written(t))); err != nil {
		t.Fatalf("redistest: %v", err)
	}
	s.Restart(t)
}

// wholeTransactions returns the length of commands without an unfinished transaction at its end; Written may have seen half of a write. Redis would
// drop only the last partial command, and apply the rest of that transaction at its next restart.
func wholeTransactions(commands []byte) int64 {
	begin := bytes.LastIndex(commands, []byte("*1\r\n$5\r\nMULTI\r\n"))
	if begin < 0 || bytes.Contains(commands[begin:], []byte("*1\r\n$4\r\nEXEC\r\n")) {
		return int64(len(commands))
	}
	return int64(begin)
}

// history is the append-only file that grows. During a rewrite there are two.
func (s *Server) history(t testing.TB) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(s.Dir(), "appendonlydir", "*.incr.aof"))
	if err != nil || len(found) == 0 {
		t.Fatalf("redistest: the server is not persistent: %v", err)
	}
	byNumber := func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }
	return slices.MaxFunc(found, byNumber)
}
