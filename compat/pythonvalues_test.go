//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"os"
	"testing"
)

// TestPythonWorkersShareAJob has current workers replay the values that one of the release wrote.
func TestPythonWorkersShareAJob(t *testing.T) {
	eachOf(t, since(fifth), pythonWorkersShareAJob)
}

func pythonWorkersShareAJob(t *testing.T, release *build) {
	old, now := pair(t, release)
	old.apply("queues: [{name: orders, jobs: {}}]")
	old.run("job start orders --id values --body {}")
	token, want := old.run("token create app --role manage").get("token"), ""
	for round, turn := range []struct {
		client *build
		host   cli
	}{{release, old}, {current, now}, {current, now}} {
		worker, address := clientProgram(t, "python", turn.client, "values"), freeAddress(t)
		stop := turn.host.serve(fmt.Sprintf("host: {api: {listen: %q}}", address))
		var stderr bytes.Buffer
		worker.Env = append(os.Environ(), "PARLEY_URL=http://"+address, "PARLEY_TOKEN="+token, fmt.Sprint("ROUND=", round))
		worker.Stderr = &stderr
		out, err := worker.Output()
		stop()
		if want += fmt.Sprintln(round, "True True 3"); err != nil || string(out) != want {
			t.Fatalf("the worker of %s printed %q, want %q: %v: %s", turn.client.name, out, want, err, &stderr)
		}
	}
}
