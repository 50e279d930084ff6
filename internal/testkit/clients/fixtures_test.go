//go:build clients

package clients

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/sdk/parleytest"
)

// timedScenarios each start a job that should end five hours later. The workflows of testdata/fixtures return the time that they then see.
var timedScenarios = []struct {
	name  string
	start func(f *fixture) (id string) // "": the newest job
	early string                       // its status shortly before; "": it does not exist
}{
	{"a first sleep", func(f *fixture) string { return f.startJob("sleep") }, "waiting"},
	{"a sleep until a time", func(f *fixture) string { return f.startJob("until") }, "waiting"},
	{"the timeout of a signal", func(f *fixture) string { return f.startJob("timeout") }, "waiting"},
	{"a retry that reads the clock", func(f *fixture) string { return f.startJob("retry") }, "retrying"},
	{"a child that sleeps", func(f *fixture) string { return f.startJob("child") }, "waiting"},
	{"a delay", func(f *fixture) string { return f.startJob("now", "Parley-Delay", "5h") }, "scheduled"},
	{"a scheduled time", func(f *fixture) string {
		return f.startJob("now", "Parley-Scheduled-Time", f.now().Add(5*time.Hour).UTC().Format(time.RFC3339))
	}, "scheduled"},
	{"an outbox row that starts a sleep", func(f *fixture) string { return f.insert("row", "sleep", "delay", "0") }, "waiting"},
	{"an outbox row with a delay", func(f *fixture) string { return f.insert("delayed", "now", "delay", "5 hours") }, "scheduled"},
	{"an outbox row with a time", func(f *fixture) string {
		return f.insert("timed", "now", "scheduled_time", f.now().Add(5*time.Hour).Format(time.RFC3339))
	}, "scheduled"},
	{"a schedule", func(f *fixture) string { // last, since it goes on
		f.call(http.MethodPut, "/v1/schedules/s", `{"cron": "@every 5h", "queue": "shop", "type": "now", "body": "0"}`)
		return ""
	}, ""},
}

func TestFixturesAgreeOnTime(t *testing.T) {
	binary, err := compiled.Parley(t.Context())
	must(t, err)
	t.Setenv("PARLEY_BINARY", binary)
	pg := pgtest.Start(t)
	t.Setenv("SHOP_DB", pg.URL("postgres", "postgres"))
	drivers := map[string][]string{"typescript": {"node", "drive.mjs"}, "node": {"node", "drive.mjs"}, "python": {".venv/bin/python", "drive.py"}}
	for _, p := range projects {
		t.Run(p.lang, func(t *testing.T) {
			t.Parallel() // on one database server, with the same job ids
			if p.lang == "typescript" {
				p.install = "" // vitest is not needed
			}
			folder, shell := p.createWith(t, "testdata/fixtures/")
			shell(`echo 'databases: [{name: shop, url: "env:SHOP_DB", outbox: on}]' >> parley.yaml`)
			f := startFixture(t, folder, drivers[p.lang])
			f.advance(11 * time.Hour)
			for _, s := range timedScenarios {
				began, before := f.now(), f.newestJob()
				id := s.start(f)
				job := func() object {
					if id == "" && f.newestJob() == before {
						return object{"status": ""}
					}
					return f.call(http.MethodGet, "/v1/queues/shop/jobs/"+cmp.Or(id, f.newestJob()), "")
				}
				f.advance(5*time.Hour - 10*time.Minute)
				early := job()["status"]
				f.advance(20 * time.Minute)
				result, _ := job()["result"].(float64)
				if took := time.UnixMilli(int64(result)).Sub(began).Round(10 * time.Minute); early != s.early || took != 5*time.Hour {
					t.Errorf("%s: got %q and then %v, want %q and then 5h; the job is %v", s.name, early, took, s.early, job())
				}
			}
		})
	}
}

// fixture is one of the four packaged fixtures, with a fresh database.
type fixture struct {
	URL, Token, Database string

	t     *testing.T
	jump  func(time.Duration)
	ahead time.Duration
}

// startFixture runs a driver of testdata/fixtures, or without one package parleytest.
func startFixture(t *testing.T, folder string, driver []string) *fixture {
	if driver == nil {
		dev := parleytest.Start(t, parleytest.Options{Config: filepath.Join(folder, "parley.yaml"), FreshDatabases: true})
		return &fixture{URL: dev.URL, Token: dev.Token, Database: dev.DatabaseURL("shop"), t: t, jump: dev.Advance}
	}
	cmd := exec.Command("env", driver...)
	cmd.Dir, cmd.Stderr = folder, t.Output()
	requests, err := cmd.StdinPipe()
	must(t, err)
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = requests.Close()
		must(t, cmd.Wait())
	})
	replies, f := json.NewDecoder(stdout), &fixture{t: t}
	must(t, replies.Decode(f))
	f.jump = func(by time.Duration) {
		fmt.Fprintln(requests, by.Milliseconds())
		must(t, replies.Decode(new(object)))
	}
	return f
}

func (f *fixture) advance(by time.Duration) {
	f.jump(by)
	f.ahead += by
}

func (f *fixture) now() time.Time { return time.Now().Add(f.ahead) }

// call takes headers as names and values.
func (f *fixture) call(method, path, body string, headers ...string) (answer object) {
	f.t.Helper()
	request, err := http.NewRequestWithContext(f.t.Context(), method, f.URL+path, strings.NewReader(body))
	must(f.t, err)
	request.Header = http.Header{"Authorization": {"Bearer " + f.Token}, "Content-Type": {"application/json"}}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := http.DefaultClient.Do(request)
	must(f.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if must(f.t, err); response.StatusCode >= http.StatusMultipleChoices {
		f.t.Fatalf("%s %s: %s", method, path, text)
	}
	must(f.t, json.Unmarshal(text, &answer))
	return answer
}

func (f *fixture) startJob(workflow string, headers ...string) (id string) {
	return f.call(http.MethodPost, "/v1/queues/shop/jobs", fmt.Sprint(f.now().UnixMilli()), append(headers, "Parley-Message-Type", workflow)...)["id"].(string)
}

func (f *fixture) newestJob() (id string) {
	if jobs := f.call(http.MethodGet, "/v1/queues/shop/jobs", "")["items"].([]any); len(jobs) > 0 {
		id = jobs[0].(object)["id"].(string)
	}
	return id
}

func (f *fixture) insert(id, workflow, column, value string) string {
	const insert = "INSERT INTO parley.outbox (queue, body, message_id, message_type, %s) VALUES ('shop', '0', '%s', '%s', '%s')"
	pgtest.Exec(f.t, f.Database, fmt.Sprintf(insert, column, id, workflow, value))
	return id
}
