//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// nodeProject returns a folder in which the Node client of a release is installed. It stays in the source tree for the next run.
func nodeProject(t *testing.T, release *build) string {
	source := need(t, release.source)
	dir := filepath.Join(source, "bin", "compat", "node")
	if _, err := os.Stat(filepath.Join(dir, "node_modules", "parley-client")); err != nil {
		// This saves an npm ci if make test-clients has run. The link may exist, and the script ignores one that leads nowhere.
		_ = os.Symlink(filepath.Join(need(t, current.source), "clients/node/node_modules"), filepath.Join(source, "clients/node/node_modules"))
		check(t, runIn(source, "clients/dist", dir, "node"))
		check(t, runIn(dir, "sh", "-ec", "echo {} > package.json; npm install --offline --no-audit --no-fund ./parley-client-*.tgz"))
	}
	return dir
}

func TestTheClientsOfTheReleaseWorkWithTheCurrentHost(t *testing.T) {
	t.Parallel()
	for language, command := range map[string]func(t *testing.T) *exec.Cmd{
		"node": func(t *testing.T) *exec.Cmd {
			cmd := exec.CommandContext(t.Context(), "timeout", "300", "node", "--input-type=module")
			cmd.Dir, cmd.Stdin = nodeProject(t, fourth), bytes.NewReader(readFile(t, "testdata/clients/main.mjs"))
			return cmd
		},
		"python": func(t *testing.T) *exec.Cmd {
			path := "PYTHONPATH=" + filepath.Join(need(t, fourth.source), "clients/python/src")
			return exec.CommandContext(t.Context(), "timeout", "300", "env", path, "/opt/pyclient/bin/python", "testdata/clients/main.py")
		},
	} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			cmd := command(t) // before the host, whose time is limited
			old, now := pair(t, fourth)
			token, address := old.run("token create app --role manage").get("token"), freeAddress(t)
			defer now.serve(fmt.Sprintf(`host: {api: {listen: %q}}
storage_format: 4
queues: [{name: mails, retry: {initial: 0s, max: 0s}}, {name: reports, jobs: {}}]`, address))()

			var stderr bytes.Buffer
			cmd.Env, cmd.Stderr = append(os.Environ(), "PARLEY_URL=http://"+address, "PARLEY_TOKEN="+token), &stderr
			const want = "bad 1\nretried 1\nretried 2\nlast 1\nsheets 3\nJobCancelled\n"
			if out, err := cmd.Output(); err != nil || string(out) != want {
				t.Fatalf("printed %q, want %q: %v: %s", out, want, err, &stderr)
			}
			now.want("deadletter list mails", "reason", "BadAddress")
			now.want("queue show mails", "counts.total", "1")
			now.want("job list reports", "status", "cancelled completed")
			now.want("job list reports", "progress", "begun begun")
			now.want("schedule list", "name", "yearly")
			now.run("audit")
		})
	}
}
