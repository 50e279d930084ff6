//go:build compat

package compat

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

var languages = []string{"node", "python"}

// installNodeClient returns a folder in which the Node client of b is installed. That of a release is kept for the next run.
func (b *build) installNodeClient() (string, error) {
	source, err := b.source()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(source, "bin", "compat", "node")
	if _, err := os.Stat(filepath.Join(dir, "node_modules", "parley-client")); err == nil && b.isRelease() {
		return dir, nil
	}
	if err := errors.Join(os.RemoveAll(dir), runIn(source, "clients/dist", dir, "node")); err != nil {
		return "", err
	}
	return dir, runIn(dir, "sh", "-ec", "echo {} > package.json; npm install --offline --no-audit --no-fund ./parley-client-*.tgz")
}

// clientProgram returns the command that runs a program of testdata/clients with the client library of b.
func clientProgram(t *testing.T, language string, b *build, name string) *exec.Cmd {
	program := filepath.Join("testdata/clients", name)
	if language == "python" {
		path := "PYTHONPATH=" + filepath.Join(need(t, b.source), "clients/python/src")
		return exec.CommandContext(t.Context(), "timeout", "--foreground", "300", "env", path, "/opt/pyclient/bin/python", "-B", program+".py")
	}
	cmd := exec.CommandContext(t.Context(), "timeout", "--foreground", "300", "node", "--input-type=module")
	cmd.Dir, cmd.Stdin = need(t, b.nodeProject), bytes.NewReader(readFile(t, program+".mjs"))
	return cmd
}

func TestTheClientsOfTheLastReleaseWorkWithTheCurrentHost(t *testing.T) {
	onlyWith(t, last)
	for _, language := range languages {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			cmd := clientProgram(t, language, last, "main") // before the host, whose time is limited
			old, now := pair(t, last)
			token, address := old.run("token create app --role manage").get("token"), freeAddress(t)
			defer now.serve(fmt.Sprintf(`host: {api: {listen: %q}}
storage_format: 4
queues: [{name: mails, on_dead_letter: continue, retry: {initial: 0s, max: 0s}}, {name: reports, jobs: {}}]`, address))()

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
