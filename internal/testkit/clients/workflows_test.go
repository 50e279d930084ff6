//go:build clients

package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/testkit/apitest"
	"parley/internal/testkit/clients/testdata/workflows/flows"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

func TestWorkflowScenarios(t *testing.T) {
	folder := install(t)
	typescript, err := filepath.Abs("testdata/workflows/typescript")
	must(t, err)
	buildNode := func(flags ...string) {
		run(t, folder, nil, append([]string{
			"node_modules/esbuild/bin/esbuild", typescript + "/worker.ts", "--bundle", "--minify", "--format=esm", "--outfile=flows.js",
		}, flags...)...)
	}
	buildNode("--alias:parley=parley-client", "--external:parley-client")
	config := fmt.Sprintf(`host: {api: {listen: "127.0.0.1:0"}, cache: %q}
plugins:
  - {name: go, queue: go, source: %q, capabilities: [clock, random, "queue:*", "service:Seller", "signal:go"]}
  - {name: typescript, queue: typescript, source: %q, capabilities: [clock, random, "queue:*", "service:Seller", "signal:typescript"]}
message_types: [{name: "a 100%% offer"}]
contracts: [{name: Sale, messages: {"a 100%% offer": any, DEFAULT: any}}]
services: [{name: Seller, queue: seller, contracts: [Sale]}]
queues:
  - {name: seller}
  - {name: notes}
  - {name: latin1, jobs: {}}
`, compiled.Dir(), compiled.PluginFile(t, "testdata/workflows/go"), typescript)
	for _, queue := range runtimes {
		config += "  - {name: " + queue + ", jobs: {}, max_delivery_count: 2, retry: {initial: 1ms, max: 2ms}}\n"
	}
	options := parley.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)}
	namespace := apitest.NewNamespace(t, options.URL, options.Namespace)
	startRuntimes := func(t *testing.T) *apitest.Host {
		host := namespace.Serve(config)
		t.Cleanup(func() { _ = host.Process.Signal(syscall.SIGTERM); _, _ = host.Process.Wait() })
		startNative(t, options)
		for _, worker := range []string{"node flows.js", pythonTools + "python flows.py python", pythonTools + "python flows.py asyncio"} {
			startDriver(t, folder, append([]string{"env", "PARLEY_URL=" + host.URL, "PARLEY_TOKEN=" + namespace.Token}, strings.Fields(worker)...))
		}
		return host
	}
	if !t.Run("earlier processes", func(t *testing.T) {
		host := startRuntimes(t)
		for _, queue := range runtimes {
			newFlowJob(t, host, queue, replayScenario).start("replay", "null").awaitStatus("waiting")
		}
	}) {
		return
	}
	buildNode("--alias:parley=parley-client", "--alias:parley-client=parley-client") // with the client inside, every name shifts
	host := startRuntimes(t)
	for _, queue := range runtimes {
		for name, scenario := range workflowScenarios {
			t.Run(queue+"/"+name, func(t *testing.T) {
				t.Parallel()
				scenario(newFlowJob(t, host, queue, name))
			})
		}
	}
	t.Run("python/edges", func(t *testing.T) {
		env := []string{"PARLEY_URL=" + host.URL, "PARLEY_TOKEN=" + namespace.Token}
		run(t, folder, env, "timeout", "300", pythonTools+"pytest", "-q", "--tb=short", "test_workflows.py", "test_fidelity.py")
	})
	if !testing.Short() {
		t.Run("python/newest", func(t *testing.T) {
			env := []string{"PARLEY_URL=" + host.URL, "PARLEY_TOKEN=" + namespace.Token}
			run(t, folder, env, "timeout", "300", "/opt/pynewest/bin/pytest", "-q", "--tb=short", "test_workflows.py")
		})
	}
}

func startNative(t *testing.T, options parley.Options) {
	c, err := parley.Open(t.Context(), options)
	must(t, err)
	f := flows.Flows{
		Send: func(s *flow.Context, queue string, body []byte) error {
			return parley.MessageOf(s).Send(queue, parley.Outgoing{Body: body})
		},
		Transaction: func(s *flow.Context) flows.Transaction { return parley.MessageOf(s) },
		Attempt:     func(s *flow.Context) int { return parley.MessageOf(s).Attempt },
	}
	server := parley.NewServer(c, parley.ServerOptions{Logger: slog.New(slog.DiscardHandler)})
	server.Handle("native", parley.ByType{
		"echo":      parley.Workflow(f.Echo),
		"hex":       parley.Workflow(f.Hex),
		"count":     parley.Workflow(f.Count),
		"retry":     parley.Workflow(f.Retry),
		"order":     parley.Workflow(f.Order),
		"timers":    parley.Workflow(f.Timers),
		"review":    parley.Workflow(f.Review),
		"steer":     parley.Workflow(f.Steer),
		"parent":    parley.Workflow(f.Parent),
		"countdown": parley.Workflow(f.Countdown),
		"digest":    parley.Workflow(f.Digest),
		"replay":    parley.Workflow(f.Replay),
		"nested":    parley.Workflow(f.Nested),
		"haggle":    parley.Workflow(f.Haggle),
		"unread":    parley.Workflow(f.Unread),
		"nan":       parley.Workflow(f.Nan),
	})
	server.HandleFunc("latin1", func(_ context.Context, m *parley.Message) error { return m.SetResult([]byte("\xfc")) })
	server.HandleFunc("seller", sell)
	must(t, server.Start(t.Context()))
	t.Cleanup(func() {
		_ = server.Shutdown(context.Background())
		_ = c.Close()
	})
}

// sell returns each message, unless that asks for quiet or an ending. It notes the Error of a cancelled job under the job's id.
func sell(_ context.Context, m *parley.Message) error {
	switch body := string(m.Body); {
	case m.Kind != broker.KindApp:
		if id := regexp.MustCompile(`job (\S+) was cancelled`).FindStringSubmatch(body); id != nil {
			return m.Send("notes", parley.Outgoing{Body: []byte(id[1] + " compensated")})
		}
		return nil
	case body == "quiet":
		return nil
	case strings.HasSuffix(body, " rejected") && m.DeliveryCount == 0:
		return parley.RetryAfter(errors.New("its caller is to reach its end first"), time.Second)
	case strings.HasSuffix(body, " rejected"):
		if err := m.Send("notes", parley.Outgoing{Body: m.Body}); err != nil {
			return err
		}
		fallthrough
	case body == "error":
		return m.Conversation().EndWithError(42, "<sold> & gone")
	case body == "end":
		return m.Conversation().End()
	}
	return m.Conversation().Send(parley.Outgoing{Type: m.Type, Body: m.Body})
}

// flowJob is a job of one scenario in one runtime.
type flowJob struct {
	*session
	id string
}

func newFlowJob(t *testing.T, host *apitest.Host, queue, scenario string) flowJob {
	return flowJob{&session{t: t, queue: queue, host: host}, queue + ":" + strings.ReplaceAll(scenario, " ", "-")}
}

func (j flowJob) sub(name string) flowJob { return flowJob{j.session, j.id + "/" + name} }

func (j flowJob) start(messageType, input string) flowJob {
	j.t.Helper()
	j.api("POST …/batch", text(object{"messages": []object{{"message_id": j.id, "message_type": messageType, "body_base64": []byte(input)}}}), nil)
	return j
}

func (j flowJob) post(action, body string) flowJob {
	j.t.Helper()
	j.api("POST …/jobs/"+url.PathEscape(j.id)+"/"+action, body, nil)
	return j
}

type flowState struct {
	Status        string
	Result, Error json.RawMessage
}

func (j flowJob) awaitStatus(want string) (state flowState) {
	j.t.Helper()
	redistest.Eventually(j.t, j.id+" to be "+want, func() bool {
		j.api("GET …/jobs/"+url.PathEscape(j.id)+"/wait?wait=200ms", "", &state)
		return state.Status == want || broker.JobStatus(state.Status).Done()
	})
	if state.Status != want {
		j.t.Fatalf("got %s, want %s", state, want)
	}
	return state
}

func (j flowJob) returns(result string) flowJob {
	j.t.Helper()
	j.equal("the result", string(j.awaitStatus("completed").Result), result)
	return j
}

func (j flowJob) ends(status string, wordsOfError ...string) flowJob {
	j.t.Helper()
	state := j.awaitStatus(status)
	for _, words := range wordsOfError {
		j.contains("the error", string(state.Error), words)
	}
	return j
}

// notes returns what the job's steps have sent.
func (j flowJob) notes() (notes []string) {
	var page struct{ Items []struct{ Body string } }
	j.api("GET /v1/queues/notes/messages?limit=1000", "", &page)
	for _, message := range page.Items {
		if note, is := strings.CutPrefix(message.Body, j.id+" "); is {
			notes = append(notes, note)
		}
	}
	return notes
}

func (j flowJob) noted(want ...string) flowJob {
	j.t.Helper()
	redistest.Eventually(j.t, fmt.Sprint("the notes ", want), func() bool { return len(j.notes()) >= len(want) })
	j.equal("the notes", j.notes(), want)
	return j
}
