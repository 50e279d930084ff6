package cli

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testkit/redistest"
)

// hold has trusted.pub hold the public keys of these people.
func (s *signed) hold(people ...string) {
	s.t.Helper()
	var keys []byte
	for _, p := range people {
		text, err := os.ReadFile(filepath.Join(s.dir, p+".pub"))
		if err != nil {
			s.t.Fatal(err)
		}
		keys = append(keys, text...)
	}
	if err := os.WriteFile(filepath.Join(s.dir, "trusted.pub"), keys, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// hangup has the host read its files anew, and waits until it has said so once more.
func (s *signed) hangup(says string) {
	s.t.Helper()
	before := strings.Count(s.host.err.String(), says)
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		s.t.Fatal(err)
	}
	redistest.Eventually(s.t, says, func() bool { return strings.Count(s.host.err.String(), says) > before })
}

// TestHangupReadsTrustedKeys: a version that was refused runs once its key is trusted, and a file that cannot be read changes nothing.
func TestHangupReadsTrustedKeys(t *testing.T) {
	s := signing(t)
	s.text = strings.Replace(s.text, "[anna.pub]", "[trusted.pub]", 1)
	s.source("source.wasm")
	source, second, third := handlerModule(1, "parley_handle"), variant(handlerModule(1, "parley_handle"), "2"), variant(handlerModule(1, "parley_handle"), "3")
	s.sign(filepath.Join(s.dir, "source.wasm"), "anna")
	s.hold("anna")
	s.start()
	two, three := s.module("two", second), s.module("three", third)
	s.sign(two, "ben")
	s.sign(three, "ben")
	s.refused(1, []string{"plugin", "deploy", "shop", "--file", two}, "cannot run there", "no valid signature from a trusted key")
	s.wantRuns(source)

	s.hold("anna", "ben")
	s.hangup("trusted keys were reloaded")
	s.wantRuns(second)
	if err := os.WriteFile(filepath.Join(s.dir, "trusted.pub"), []byte("nothing"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.hangup("trusted.pub has no public key in PEM")
	s.must("plugin", "deploy", "shop", "--file", three)
	s.wantRuns(third)

	s.hold("anna")
	s.hangup("a running plugin is no longer signed by a trusted key")
	s.wantRuns(third)
	s.refused(1, []string{"plugin", "rollback", "shop"}, "cannot run there", "no valid signature from a trusted key")
}
