package cli

import (
	"os"
	"syscall"
	"testing"

	"parley/internal/testkit/redistest"
)

// TestHangups: SIGHUP ends no host. It has it read secrets anew; with wrong ones it goes on as before.
func TestHangups(t *testing.T) {
	server := redistest.Start(t)
	server.User(t, "app", "~*", "&*", "+@all")
	secret := writeFile(t, "password", "pw")
	file := writeFile(t, "f.yaml", "queues: [{name: q}]\n")
	cmd, out, errs := command(t, "serve", "-f", file, "--redis", "redis://app@"+server.Addr())
	cmd.Env = append(cmd.Env, "PARLEY_REDIS_PASSWORD_FILE="+secret)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	awaitReady(t, out, errs)
	hangup := func(password, says string) {
		t.Helper()
		if err := os.WriteFile(secret, []byte(password), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		await(t, errs, says, ended)
	}
	hangup("wr0ng-word", "reload failed; keeping the current secrets and certificates")
	if err := server.Client(t).Do(t.Context(), "ACL", "SETUSER", "app", ">n3w-word").Err(); err != nil {
		t.Fatal(err)
	}
	hangup("n3w-word", "secrets and certificates were reloaded")
	// The old password goes, and with it all connections that were made with it; the next one is in the file before anybody says so.
	if err := os.WriteFile(secret, []byte("l4st-word"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := server.Client(t)
	c.Do(t.Context(), "ACL", "SETUSER", "app", "resetpass", ">l4st-word")
	c.Do(t.Context(), "CLIENT", "KILL", "USER", "app")
	await(t, errs, "accepted the reloaded ones", ended)
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if code := exitCode(t, <-ended); code != 0 {
		t.Errorf("it ended with %d: %s", code, errs.String())
	}
	wantSilence(t, result{0, out.String(), errs.String()}, "wr0ng-word")
	wantSilence(t, result{0, out.String(), errs.String()}, "l4st-word")
}
