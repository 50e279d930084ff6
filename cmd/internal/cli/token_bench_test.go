package cli

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

const streamingAgent = `import OpenAI from "openai";
import { workflow } from "parley";

export default workflow((w) => w.step("ask", async (s) => {
  const openai = new OpenAI({ apiKey: "mock", baseURL: %q });
  for await (const chunk of await openai.chat.completions.create({ model: "mock", messages: [], stream: true })) {
    s.output(chunk.choices[0].delta.content ?? "");
  }
}));`

const streamingAgentConfig = `queues: [{name: questions, jobs: {}}]
plugins: [{name: agent, source: ., queue: questions, capabilities: ["http:%s"], limits: {time: 6m, http_time: 5m}}]`

// BenchmarkStreamedToken measures the time from a model sending a token until job output --follow prints it.
func BenchmarkStreamedToken(b *testing.B) {
	const target = 100 * time.Millisecond
	tokens := make(chan int)
	model := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		for token := range tokens {
			_, _ = fmt.Fprintf(w, `data: {"choices": [{"delta": {"content": "%d\n"}}]}`+"\n\n", token)
			w.(http.Flusher).Flush()
		}
	}))
	b.Cleanup(model.Close)
	defer close(tokens)
	dir, redis := b.TempDir(), redistest.Start(b).URL()
	for name, format := range map[string]string{"handler.ts": streamingAgent, "parley.yaml": streamingAgentConfig} {
		if err := os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, format, model.URL), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	if out, err := exec.CommandContext(b.Context(), "npm", "install", "--no-audit", "--prefix", dir, "openai@6.49.0").CombinedOutput(); err != nil {
		b.Fatalf("%v: %s", err, out)
	}
	start := func(args ...string) (nextLine func() string) {
		cmd, _, errs := command(b, append(args, "--redis", redis)...)
		cmd.Stdout = nil
		out, _ := cmd.StdoutPipe()
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
		lines := bufio.NewScanner(out)
		return func() string {
			if !lines.Scan() {
				b.Fatal(args, errs)
			}
			return lines.Text()
		}
	}
	start("serve", "-f", filepath.Join(dir, "parley.yaml"))()
	start("job", "start", "questions", "--id", "q", "--body", "{}")()
	nextLine := start("job", "output", "questions", "q", "--follow")
	send := func(token int) time.Duration {
		sent := time.Now()
		tokens <- token
		if got := nextLine(); got != fmt.Sprint(token) {
			b.Fatalf("got %q, want token %d", got, token)
		}
		return time.Since(sent)
	}
	send(-1) // waits for the step and the client to start
	var delays []time.Duration
	for b.Loop() {
		delays = append(delays, send(len(delays)))
	}
	slowest := slices.Max(delays)
	b.ReportMetric(slowest.Seconds()*1000, "max-ms")
	if slowest > target {
		b.Errorf("a token took %v, want at most %v", slowest, target)
	}
}
