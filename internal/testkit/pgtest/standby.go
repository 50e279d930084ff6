package pgtest

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

// Standby starts a read-only copy of s that receives nothing further, as a standby does whose replication has stalled.
func (s *Server) Standby(t testing.TB) *Server {
	t.Helper()
	standby := &Server{dir: newDir(t), settings: s.settings}
	standby.port, standby.releasePort = reservePort(t)
	t.Cleanup(standby.remove)
	backup := command(standby.dir, Program(t, "pg_basebackup"), "--dbname", s.URL("postgres", "postgres"), "--checkpoint=fast", "--no-sync", "--no-manifest", "--pgdata=data")
	if out, err := backup.CombinedOutput(); err != nil {
		t.Fatalf("pgtest: pg_basebackup: %v\n%s", err, out)
	}
	if err := os.WriteFile(filepath.Join(standby.dir, "data", "standby.signal"), nil, 0o644); err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	standby.settings = append(standby.settings[:len(standby.settings):len(standby.settings)], "port="+strconv.Itoa(standby.port))
	standby.Restart(t)
	return standby
}

// Promote makes a standby a primary.
func (s *Server) Promote(t testing.TB) {
	t.Helper()
	if Exec(t, s.URL("postgres", "postgres"), "SELECT pg_promote()") != "t" {
		t.Fatal("pgtest: the standby was not promoted")
	}
}
