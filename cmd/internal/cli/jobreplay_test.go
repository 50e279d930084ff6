package cli

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

func TestAJobsReplayDiffersOnlyIfItsEndDoes(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	s, module := newCLI(t), compiled.PluginFile(t, "testdata/jobends")
	fileWith := func(variant string) string {
		const yaml = `{host: {cache: %q}, queues: [{name: q, jobs: {}, max_delivery_count: 1}],
  plugins: [{name: p, queue: q, source: %q, config: {variant: %q}, secrets: {KEY: "file:%s"}, limits: {memory: 32MiB}}]}`
		return writeFile(t, "f.yaml", fmt.Sprintf(yaml, compiled.Dir(), module, variant, writeFile(t, "key", "hunter22")))
	}
	same, other := fileWith(""), fileWith("x")
	host := s.start("serve", "-f", same)
	host.ready()
	changesWithVariant := map[string]bool{"secret": false, "binary": true, "ellipsis": true, "empty": true, "hungry": false, "error": false, "dead": false}
	for id := range changesWithVariant {
		s.must("job", "start", "q", "--id", id, "--body", id)
		s.run("job", "wait", "q", id, "--wait", "2m")
	}
	host.end()
	replay := func(id string, flags ...string) map[string]any {
		return s.must(append([]string{"plugin", "replay", "--job", "q", id}, flags...)...).object(t)
	}
	for id, changes := range changesWithVariant {
		if got := replay(id, "--config", same); got["differs_in"] != nil {
			t.Errorf("%s, as it ran: got %v", id, got)
		}
		if !changes {
			continue
		}
		if got := replay(id, "--config", other); !strings.HasPrefix(fmt.Sprint(got["differs_in"]), "[result") {
			t.Errorf("%s, with another result: got %v", id, got)
		}
	}
	if got := replay("binary", "--config", same); got["result_base64"] != "/wAuLi4=" {
		t.Errorf("got %v", got)
	}
	if got := replay("hungry", "--file", module); !strings.Contains(fmt.Sprint(got["not_recorded"]), "limits") {
		t.Errorf("without the host's limits: got %v", got)
	}
	for _, id := range []string{"binary", "hungry", "error", "dead"} {
		text := s.must("job", "show", "q", id, "--as-case", "--config", same).out
		if r := s.run("plugin", "test", module, "--cases", writeFile(t, "case.yaml", text)); r.code != 0 {
			t.Errorf("got %+v from\n%s", r, text)
		}
	}
	text := s.must("job", "show", "q", "binary", "--as-case", "--config", other).out
	if r := s.run("plugin", "test", module, "--cases", writeFile(t, "case.yaml", text)); r.code != 1 {
		t.Errorf("with other bytes: got %+v from\n%s", r, text)
	}

	s.must("deadletter", "purge", "q", "--yes")
	if got := replay("error", "--config", same); got["differs_in"] != nil || !strings.Contains(fmt.Sprint(got["not_recorded"]), "how its last attempt ended") {
		t.Errorf("without its dead letter: got %v", got)
	}
}
