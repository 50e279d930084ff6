//go:build clients

package clients

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"parley/internal/testkit/apitest"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) { redistest.Main(m) }

const anyPort = `host: {api: {listen: "127.0.0.1:0"}}` + "\n"

// fixedPort is anyPort for a host that restarts. The kernel could give a port of its own choice to another program meanwhile.
func fixedPort(t *testing.T) string {
	port, err := redistest.FreePort()
	must(t, err)
	return fmt.Sprintf(`host: {api: {listen: "127.0.0.1:%d"}}`+"\n", port)
}

var queueNumber atomic.Int64

// session is one scenario with one client, on a queue of its own.
type session struct {
	t         *testing.T
	queue     string
	client    object // the arguments of Client
	driver    *driver
	host      *apitest.Host
	namespace *apitest.Namespace
	newDriver func(*testing.T) *driver
}

func TestClients(t *testing.T) {
	t.Cleanup(pgtest.StopShared)
	folder := install(t)
	namespace := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	host := namespace.Serve(anyPort)
	for language, command := range map[string][]string{
		"node":    {"node", "driver.js"},
		"python":  {pythonTools + "python", "driver.py"},
		"asyncio": {pythonTools + "python", "driver.py", "asyncio"},
	} {
		newDriver := func(t *testing.T) *driver { return startDriver(t, folder, command) }
		shared := newDriver(t)
		for _, scenario := range scenarios {
			if scenario.long && testing.Short() {
				continue
			}
			t.Run(language+"/"+scenario.name, func(t *testing.T) {
				if !scenario.alone {
					t.Parallel()
				}
				s := &session{t: t, queue: fmt.Sprint("shop/q", queueNumber.Add(1)), driver: shared, newDriver: newDriver}
				s.use(namespace, host)
				scenario.run(s)
			})
		}
	}
	if testing.Short() {
		return
	}
	for language, command := range map[string][]string{
		"node":   {"node", "edges.test.js"},
		"python": {pythonTools + "python", "-m", "unittest", "test_edges"},
	} {
		t.Run(language+"/edges", func(t *testing.T) {
			t.Parallel()
			own := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t))
			host := own.Serve(anyPort + `queues: [{name: edges}, {name: edge-jobs, jobs: {}}, {name: short-locks, jobs: {}, lock_duration: 3s},
  {name: one-try, jobs: {}, max_delivery_count: 1, max_message_size: 1KiB}, {name: released, jobs: {}}]`)
			run(t, folder, []string{"PARLEY_URL=" + host.URL, "PARLEY_TOKEN=" + own.Token}, append([]string{"timeout", "120"}, command...)...)
		})
	}
}

func (s *session) use(namespace *apitest.Namespace, host *apitest.Host) {
	s.namespace, s.host, s.client = namespace, host, object{"url": host.URL, "token": namespace.Token}
}

// ownHost starts a host that the scenario may kill, and returns the function that starts it again on the same port.
func (s *session) ownHost(config string, env ...string) (restart func()) {
	namespace := apitest.NewNamespace(s.t, redistest.Shared(s.t).URL(), redistest.Namespace(s.t), env...)
	config = fixedPort(s.t) + config
	s.use(namespace, namespace.Serve(config))
	return func() { s.host = namespace.Serve(config) }
}

// withOwnDriver returns the session with a process that the scenario may block or kill.
func (s *session) withOwnDriver() *session {
	own := *s
	own.driver = s.newDriver(s.t)
	return &own
}

// behindProxy routes the client through intercept, under a path prefix.
func (s *session) behindProxy(intercept func(w http.ResponseWriter, r *http.Request, host http.Handler)) {
	target, err := url.Parse(s.host.URL)
	must(s.t, err)
	host := httputil.NewSingleHostReverseProxy(target)
	host.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy := httptest.NewServer(http.StripPrefix("/parley", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { intercept(w, r, host) })))
	s.t.Cleanup(func() {
		proxy.CloseClientConnections()
		proxy.Close()
	})
	s.client["url"] = proxy.URL + "/parley/"
}

// api sends a request that must succeed. … stands for the path of the queue.
func (s *session) api(line, body string, result any) {
	s.t.Helper()
	if line == "POST /v1/apply" {
		applying.Lock()
		defer applying.Unlock()
	}
	response, err := http.DefaultClient.Do(s.host.Request(strings.Replace(line, "…", "/v1/queues/"+url.PathEscape(s.queue), 1), body))
	must(s.t, err)
	defer response.Body.Close()
	var answer json.RawMessage
	if must(s.t, json.NewDecoder(response.Body).Decode(&answer)); response.StatusCode >= 300 {
		s.t.Fatalf("%s: %s", line, answer)
	}
	if result != nil {
		must(s.t, json.Unmarshal(answer, result))
	}
}

// applying makes parallel tests wait here. A host applies one document at a time, and answers 503 to a request that has waited for 10 s.
var applying sync.Mutex

func (s *session) define(settings string) {
	s.t.Helper()
	s.api("POST /v1/apply", fmt.Sprintf("queues: [{name: %s, %s}]", s.queue, settings), nil)
}

// stored returns fields of each message or dead letter, as JSON without the quotes of a string.
func (s *session) stored(kind string, fields ...string) string {
	s.t.Helper()
	var page struct{ Items []map[string]json.RawMessage }
	s.api("GET …/"+kind+"?limit=1000", "", &page)
	var values []string
	for _, item := range page.Items {
		for _, field := range fields {
			values = append(values, strings.Trim(string(item[field]), `"`))
		}
	}
	return strings.Join(values, " ")
}

func (s *session) awaitEmpty() {
	s.t.Helper()
	redistest.Eventually(s.t, "an empty queue", func() bool { return s.stored("messages", "sequence_number") == "" })
}

// begin gives an order, and returns the function that waits for its reply.
func (s *session) begin(op string, fields object) func() line {
	s.t.Helper()
	order := object{"op": op, "queue": s.queue, "client": s.client}
	maps.Copy(order, fields)
	return s.driver.order(s.t, order)
}

func (s *session) do(op string, fields object) any {
	s.t.Helper()
	reply := s.begin(op, fields)()
	if reply.Code != "" {
		s.t.Fatalf("%s failed with %s: %v", op, reply.Code, reply.Body)
	}
	return reply.Body
}

func (s *session) fails(code, words, op string, fields object) line {
	s.t.Helper()
	reply := s.begin(op, fields)()
	if reply.Code != code || !strings.Contains(text(reply.Body), words) {
		s.t.Errorf("%s gave %q %v, want %s with %q", op, reply.Code, reply.Body, code, words)
	}
	return reply
}

// withProperties is the order of a send or a start whose properties tell the handler what to do.
func withProperties(id string, body any, properties object) object {
	return object{"body": body, "options": object{"id": id, "properties": properties}}
}

// work starts a worker, and returns the function that drains it. The end of the scenario calls that too.
func (s *session) work(concurrency int) (drain func()) {
	ended, isDrained := s.begin("work", object{"options": object{"concurrency": concurrency}}), false
	drain = func() {
		if !isDrained {
			isDrained = true
			s.do("stop", nil)
			s.equal("the worker's error", ended().Code, "")
		}
	}
	s.t.Cleanup(drain)
	return drain
}

func (s *session) events(event string) []line {
	return s.driver.printed(s.t, func(l line) bool { return l.Queue == s.queue && l.Event == event })
}

func (s *session) await(n int, event string) []line {
	s.t.Helper()
	return s.driver.await(s.t, n, fmt.Sprint(n, " times ", event), func(l line) bool { return l.Queue == s.queue && l.Event == event })
}

func (s *session) equal(what string, got, want any) {
	s.t.Helper()
	if text(got) != text(want) {
		s.t.Errorf("%s: got %s, want %s", what, text(got), text(want))
	}
}

func (s *session) contains(what string, got any, want string) {
	s.t.Helper()
	if !strings.Contains(text(got), want) {
		s.t.Errorf("%s: got %s, want it to contain %s", what, text(got), want)
	}
}

func field(value any, name string) any { return value.(object)[name] }
