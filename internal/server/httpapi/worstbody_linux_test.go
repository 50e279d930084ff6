package httpapi_test

import (
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"parley/internal/server/httpapi"
	"parley/internal/testkit/apitest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

var eachShape = flag.Bool("each-shape", false, "send each worst body in a round of its own, instead of mixing them")

// repeat fills about size bytes with a list of items.
func repeat(size int, item func(i int) string) string {
	var b strings.Builder
	for i := 0; ; i++ {
		next := item(i)
		if b.Len()+len(next) >= size {
			return strings.TrimSuffix(b.String(), ",")
		}
		b.WriteString(next + ",")
	}
}

func keys(size int) string {
	return "{" + repeat(size, func(i int) string { return `"` + strconv.FormatInt(int64(i), 36) + `":1` }) + "}"
}

func listOf(size int, item string) string {
	return "[" + repeat(size, func(int) string { return item }) + "]"
}

// worstValues are JSON values of about size bytes that cost much memory to decode.
func worstValues(size int) []string {
	return []string{
		listOf(size, `{"":0}`), listOf(size, `0`), keys(size), strings.Repeat("[", size/2) + strings.Repeat("]", size/2),
		`"` + strings.Repeat("<", size) + `"`, `{"` + strings.Repeat("<", size) + `":1}`,
	}
}

// costlyBodies are valid enough to pass the checks that stop worstValues, by the media type or the operation that takes them.
func costlyBodies(size int) map[string][]string {
	const event = `{"specversion":"1.0","id":"1","source":"s","type":"t",`
	batch := []string{`{"messages":` + listOf(size, `{"properties":`+keys(4400)+`}`) + `}`}
	documents := []string{
		`{"queues":` + listOf(320_000, `{}`) + `}`, `queues: ` + listOf(900_000, `~`), `{queues: ` + listOf(size, `{name: `+strings.Repeat("q", 30)+`}`) + `}`,
		`{topics: [&t {name: t, subscriptions: ` + listOf(1400, `~`) + `}, ` + repeat(2000, func(int) string { return "*t" }) + `]}`,
	}
	return map[string][]string{
		"sendBatchToQueue": batch, "sendBatchToTopic": batch, "plan": documents, "apply": documents,
		"application/cloudevents+json":       {event + `"data":` + listOf(size, `{"":0}`) + `}`},
		"application/cloudevents-batch+json": {listOf(size, event+keys(4400)[1:])},
		"*/*":                                {listOf(250<<10, `{"":0}`)}, // the queue takes it, so it is checked against a schema
	}
}

// largestRejection allows only the console to repeat a request: it gives back what the user has typed, in which " becomes &#34;.
func largestRejection(req *http.Request) int64 {
	const explanation = 16 << 10
	if req.URL.Path == "/queue/send" {
		return explanation + 5*req.ContentLength
	}
	return explanation
}

// send makes 64 requests at once, and returns how many got each status.
func send(t *testing.T, h *apitest.Host, line string, bodies []string, headers ...string) map[int]int {
	client := &http.Client{Transport: &http.Transport{ExpectContinueTimeout: time.Minute}}
	defer client.CloseIdleConnections()
	var mu sync.Mutex
	var requests sync.WaitGroup
	statuses := map[int]int{}
	for i := range 64 {
		requests.Go(func() {
			body := bodies[i%len(bodies)]
			req := h.Request(line, body, append(slices.Clone(headers), "Expect: 100-continue")...)
			if strings.Contains(line, "/hooks/") {
				req.Header.Set("X-Signature", hex.EncodeToString(mac("key", body)))
			}
			status := 0 // a rejection closes the connection, which the client may notice first if it is still writing
			if resp, err := client.Do(req); err == nil {
				n, _ := io.Copy(io.Discard, resp.Body)
				if status = resp.StatusCode; status == 500 || status >= 400 && n > largestRejection(req) {
					t.Errorf("%s with %.40s: got %d with %d bytes", line, body, status, n)
				}
				_ = resp.Body.Close()
			}
			mu.Lock()
			defer mu.Unlock()
			statuses[status]++
		})
	}
	requests.Wait()
	return statuses
}

func TestEveryRouteSurvivesItsWorstBodies(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	schema := filepath.Join(t.TempDir(), "list.json")
	must(t, os.WriteFile(schema, []byte(`{"type":"array","items":{"type":"object"}}`), 0o600))
	h := apitest.NewNamespace(t, redistest.Borrow(t).URL(), "worst", "SECRET=key", "GOGC=100").Serve(`
host: {api: {listen: "127.0.0.1:0"}}
message_types: [{name: list, validation: json_schema, schemas: [` + schema + `]}]
contracts: [{name: lists, messages: {list: any}}]
queues: [{name: q, validate_messages: on, max_size: 8MiB}, {name: web}, {name: stock}]
topics: [{name: news}]
services: [{name: web, queue: web}, {name: stock, queue: stock, contracts: [lists]}]
webhooks: [{name: hook, provider: hmac, secret: "env:SECRET", queue: q}]`)
	must(t, unix.Prlimit(h.Process.Pid, unix.RLIMIT_DATA, &unix.Rlimit{Cur: 1 << 30, Max: 1 << 30}, nil))
	var document json.RawMessage
	h.Want(200, &document, "GET /openapi.json", "")
	var dialog struct {
		Handle string `json:"conversation_handle"`
	}
	h.Want(201, &dialog, "POST /v1/dialogs", `{"from":"web","to":"stock","contract":"lists"}`)
	fill := strings.NewReplacer("{queue}", "q", "{topic}", "news", "{sequence_number}", "1", "{lock_token}", "none", "{handle}", dialog.Handle, "{session}", "s",
		"{key}", "k", "{job}", "j", "{kind}", "contract", "{name}", "hook", "{plugin}", "p", "{id}", "m",
		"/calls", "/calls?from=web&to=stock&contract=lists&wait=1ms", "/replay", "/replay?plugin=p")

	const size = httpapi.DefaultMaxBody - 200
	s, values, costly := parseSpec(t, document), worstValues(size), costlyBodies(size)
	round := func(line string, bodies []string, headers ...string) {
		t.Helper()
		perRound := len(bodies)
		if *eachShape {
			perRound = 1
		}
		for some := range slices.Chunk(bodies, perRound) {
			began, statuses := time.Now(), send(t, h, line, some, headers...)
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", h.Process.Pid))
			t.Logf("%s %.30s: %v in %.1fs, %s", line, some[0], statuses, time.Since(began).Seconds(), regexp.MustCompile(`Vm(HWM|Data).*`).FindAll(status, -1))
			h.Want(200, nil, "GET /v1/whoami", "")
		}
	}
	for _, op := range s.operations() {
		line, content := fill.Replace(op.line), op.RequestBody.Content
		if content == nil {
			round(line, values[:1])
		}
		for _, mediaType := range slices.Sorted(maps.Keys(content)) {
			bodies, headers := slices.Concat(costly[op.ID], costly[mediaType]), []string{"Content-Type: " + mediaType}
			switch {
			case mediaType == "application/octet-stream" || mediaType == "application/yaml":
				continue // the same code reads it as the operation's other media type
			case mediaType == "application/wasm":
				bodies = []string{strings.Repeat("a", 128<<20)}
			case strings.HasSuffix(mediaType, "json"):
				// Each shape goes to the whole body, and each field gets one shape.
				for i, slot := range s.slots(content[mediaType].Schema)[1:] {
					bodies = append(bodies, fmt.Sprintf(slot, values[i%len(values)]))
				}
				bodies = append(bodies, values...)
			default:
				bodies = append(bodies, values[0])
			}
			if slices.ContainsFunc(op.Parameters, func(p struct{ Name, In string }) bool { return p.Name == "Parley-Message-Type" }) {
				headers = append(headers, "Parley-Message-Type: list")
			}
			round(line, bodies, headers...)
		}
	}

	jar := http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	const form = "Content-Type: application/x-www-form-urlencoded"
	login, err := jar.Do(h.Request("POST /login", "token="+strings.TrimPrefix(h.Request("GET /", "").Header.Get("Authorization"), "Bearer "), form))
	must(t, err)
	must(t, login.Body.Close())
	session, _, _ := strings.Cut(login.Header.Get("Set-Cookie"), ";")
	forms := []string{"properties=" + strings.Repeat("%0A", 5<<20/3-10), "body=" + strings.Repeat(`"`, 5<<20-10), strings.Repeat("a&", 5<<19)}
	round("POST /queue/send", forms, form, "Cookie: "+session)
}
