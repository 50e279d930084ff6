//go:build compat

package compat

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/internal/testkit/redistest"
)

// TestRedisFunctionsSideBySide has busy clients of both builds on one server. They may have the same scripts and so share their
// libraries, which is why the second case makes the scripts differ.
func TestRedisFunctionsSideBySide(t *testing.T) {
	eachOf(t, since(sixth), func(t *testing.T, release *build) {
		t.Run("as built", func(t *testing.T) { functionsSideBySide(t, release, need(t, current.connected)) })
		t.Run("changed scripts", func(t *testing.T) {
			if added := functionsSideBySide(t, release, withChangedScripts(t, need(t, current.connected))); added == 0 {
				t.Error("the changed scripts got no libraries of their own")
			}
		})
	})
}

func functionsSideBySide(t *testing.T, release *build, currentProgram string) (addedLibraries int) {
	old, now := pairOn(t, release, redistest.Start(t)) // libraries and command statistics belong to the whole server
	old.apply("queues: [{name: in}]")
	db := old.server.Client(t)

	oldClient := connect(old)
	released := oldClient.loadLibraries(db)
	newClient := connectProgram(now, currentProgram)
	both := newClient.loadLibraries(db)
	for name, code := range released {
		if both[name] != code {
			t.Errorf("the current build has replaced or deleted %s", name)
		}
	}
	if !maps.Equal(connect(old).loadLibraries(db), both) {
		t.Error("a new client of the release has changed the libraries")
	}
	if !passesByFunctions(db, oldClient, newClient) || !passesByFunctions(db, newClient, oldClient) {
		t.Error("a client has fallen back to EVALSHA")
	}
	now.want("queue show in", "counts.total", "0")
	now.run("audit")
	return len(both) - len(released)
}

// loadLibraries keeps the client busy until it calls functions. It returns the code of the server's libraries by name.
func (c connected) loadLibraries(db redistest.Client) map[string]string {
	redistest.Eventually(c.t, "the client to call functions", func() bool { return passesByFunctions(db, c, c) })
	libraries, err := db.FunctionList(c.t.Context(), redis.FunctionListQuery{WithCode: true}).Result()
	check(c.t, err)
	code := map[string]string{}
	for _, library := range libraries {
		code[library.Name] = library.Code
	}
	return code
}

// passesByFunctions sends, receives and settles a message, and reports whether each of the three ran a function.
func passesByFunctions(db redistest.Client, sender, receiver connected) bool {
	sent, received, settled := sender.runsFunction(db, "send"), receiver.runsFunction(db, "receive"), receiver.runsFunction(db, "settle")
	return sent && received && settled
}

func (c connected) runsFunction(db redistest.Client, call string) bool {
	check(c.t, db.ConfigResetStat(c.t.Context()).Err())
	c.must(call)
	stats := db.InfoMap(c.t.Context(), "commandstats")
	check(c.t, stats.Err())
	return strings.Contains(stats.Item("Commandstats", "cmdstat_fcall"), "rejected_calls=0,failed_calls=0")
}

// withChangedScripts copies a program of the current build, with tabs for some blanks of its embedded Lua. That changes the scripts'
// digests without compiling the broker again.
func withChangedScripts(t *testing.T, program string) string {
	files, err := filepath.Glob(filepath.Join(need(t, current.source), "broker/redisbroker/internal/scripts/*.lua"))
	check(t, err)
	binary := readFile(t, program)
	for _, file := range files {
		script := readFile(t, file)
		at := bytes.Index(binary, script)
		if at < 0 {
			t.Fatalf("%s does not embed %s", program, file)
		}
		copy(binary[at:], bytes.ReplaceAll(script, []byte(" then"), []byte("\tthen")))
	}
	// A file that this process wrote may fail to start with ETXTBSY, if a parallel test forked while it was open.
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "written"), binary, 0o700))
	check(t, runIn(dir, "cp", "written", "changed"))
	return filepath.Join(dir, "changed")
}
