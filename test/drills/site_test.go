package drills

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

// site is the installation of one drill: Redis, hosts, the API that their plugins call, and perhaps a database.
type site struct {
	testing.TB
	*drill
	*tools
	dir        string
	redis      *redistest.Server
	redisURL   string // of the hosts
	broker     *redisbroker.Broker
	postgres   *pgtest.Server
	database   pgtest.Database
	hosts      []*host
	token      string // with the role manage
	operator   string // a token with the role operate
	advice     string // what monitor has said
	browser    *http.Client
	loggedInAt string // the URL of a host

	apiURL    string
	apiStatus atomic.Int32 // 0: the API does not answer until this changes
	apiDelay  atomic.Int64
	apiCalls  atomic.Int32 // that are in progress

	collectorStatus atomic.Int32 // of the API as an OTLP collector; 0: it accepts
}

// tools are what all drills share.
type tools struct {
	binary, module string
	sharedPostgres *pgtest.Server
	compiling      sync.Mutex // so that the first host compiles a version, and the others find it in the cache
}

type host struct {
	cmd                *exec.Cmd
	file, api, metrics string
	isUp, isScraped    bool
}

func (s *site) ok(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func newSite(t testing.TB, d *drill, shared *tools) *site {
	s := &site{TB: t, drill: d, tools: shared, dir: t.TempDir(), postgres: shared.sharedPostgres}
	url := d.otherRedis
	if url == "" {
		s.redis = redistest.Start(t, redistest.Persistent(), redistest.Config("appendfsync no"))
		url = s.redis.URL()
	}
	if s.redisURL = url; d.redisUser != "" {
		s.redisURL = s.redis.User(t, "hosts", strings.Fields(d.redisUser)...)
	}
	s.apiStatus.Store(http.StatusOK)
	api := httptest.NewServer(http.HandlerFunc(s.serveAPI))
	t.Cleanup(api.Close)
	s.apiURL = api.URL
	if strings.Contains(d.config, "databases:") {
		if d.ownsPostgres {
			s.postgres = pgtest.Start(t)
		}
		s.database = s.postgres.NewDatabase(t, "")
		s.withRedis("database migrate -f " + s.write("migrate.yaml", d.config))
	}
	var created struct{ Token string }
	s.ok(json.Unmarshal([]byte(s.withRedis("token create oncall --role manage -o json")), &created))
	s.token = created.Token
	s.ok(json.Unmarshal([]byte(s.withRedis("token create operator --role operate -o json")), &created))
	s.operator = created.Token
	s.serve(d.config)
	var err error
	s.broker, err = redisbroker.Open(t.Context(), redisbroker.Options{URL: url})
	s.ok(err)
	t.Cleanup(func() { _ = s.broker.Close() })
	s.login()
	return s
}

func (s *site) serveAPI(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/v1/logs" && s.collectorStatus.Load() == 0 { // as Jaeger does, which is no incident
		http.NotFound(w, r)
		return
	}
	if strings.HasPrefix(r.URL.Path, "/v1/") {
		w.WriteHeader(cmp.Or(int(s.collectorStatus.Load()), http.StatusOK))
		return
	}
	s.apiCalls.Add(1)
	defer s.apiCalls.Add(-1)
	body, _ := io.ReadAll(r.Body)
	for delay := time.Duration(s.apiDelay.Load()); delay > 0 || s.apiStatus.Load() == 0; delay = 0 {
		select {
		case <-time.After(max(delay, 200*time.Millisecond)):
		case <-r.Context().Done():
			return
		case <-s.Context().Done():
			return
		}
	}
	if string(body) == "poison" {
		w.WriteHeader(http.StatusInternalServerError)
		return
	}
	w.WriteHeader(int(s.apiStatus.Load()))
}

// write stores a config file. "PUSH" and "SHOP," stand for the keys of the two kinds of plugin, and a line "host:" adds to the usual settings.
func (s *site) write(name, config string) (path string) {
	settings := fmt.Sprintf(`host: {http: "127.0.0.1:0", api: {listen: "127.0.0.1:0"}, drain: 0s, cache: %q`, compiled.Dir())
	own := regexp.MustCompile(`(?m)^host: (.*)$`)
	if found := own.FindStringSubmatch(config); found != nil {
		settings += ", " + found[1]
	}
	if !strings.Contains(settings, "lease") {
		settings += ", lease: 30s" // a busy machine is no incident
	}
	config = strings.NewReplacer(
		"PUSH", fmt.Sprintf("push: {url: %q}", s.apiURL),
		"SHOP,", fmt.Sprintf("source: %q, config: {api: %q},", s.module, s.apiURL),
		"API_URL", s.apiURL,
	).Replace(settings + "}\n" + own.ReplaceAllString(config, ""))
	path = filepath.Join(s.dir, name)
	s.ok(os.WriteFile(path, []byte("name: drill\n"+config), 0o600))
	return path
}

func (s *site) command(line string, env ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.Context(), s.binary, strings.Fields(line)...)
	cmd.Dir, cmd.Env = s.dir, append([]string{"HOME=" + s.dir, "OTEL_BSP_SCHEDULE_DELAY=200"}, env...)
	return cmd
}

func (s *site) redisEnv() []string {
	return []string{"PARLEY_REDIS=" + s.redisURL, "SHOP_DB=" + s.database.OwnerURL}
}

// withRedis runs a command that causes an incident, or prepares one.
func (s *site) withRedis(line string) string {
	s.Helper()
	cmd, stderr := s.command(line, s.redisEnv()...), new(bytes.Buffer)
	cmd.Stderr = stderr
	out, err := cmd.Output()
	if err != nil {
		s.Fatalf("parley %s: %v\n%s%s", line, err, out, stderr)
	}
	return string(out)
}

func (s *site) serve(config string) *host {
	s.Helper()
	if strings.Contains(config, "SHOP,") {
		s.compiling.Lock()
		defer s.compiling.Unlock()
	}
	name := fmt.Sprint("host", len(s.hosts))
	h := &host{file: name + ".yaml", isUp: true, isScraped: true}
	h.cmd = s.command("serve -o json -f "+s.write(h.file, config), s.redisEnv()...)
	log, err := os.Create(filepath.Join(s.dir, name+".log"))
	s.ok(err)
	defer log.Close()
	h.cmd.Stderr = log
	stdout, err := h.cmd.StdoutPipe()
	s.ok(err)
	s.ok(h.cmd.Start())
	s.Cleanup(func() {
		s.stop(h, syscall.SIGKILL)
		if logged, _ := os.ReadFile(log.Name()); s.Failed() {
			s.Logf("the log of %s ends:\n%s", name, logged[max(len(logged)-600, 0):])
		}
	})
	_, notReady := bufio.NewReader(stdout).ReadString('\n')
	s.ok(notReady)
	logged, err := os.ReadFile(log.Name())
	s.ok(err)
	address := func(key string) string {
		return string(regexp.MustCompile(`"` + key + `":"([^"]+)"`).FindSubmatch(logged)[1])
	}
	h.api, h.metrics = address("api"), "http://"+address("http")+"/metrics"
	s.hosts = append(s.hosts, h)
	return h
}

func (s *site) stop(h *host, signal syscall.Signal) {
	_ = h.cmd.Process.Signal(signal) // it may have ended already
	_ = h.cmd.Wait()
	h.isUp = false
}

// reload gives a host another file, and returns before it has read that.
func (s *site) reload(h *host, config string) {
	s.write(h.file, config)
	s.ok(h.cmd.Process.Signal(syscall.SIGHUP))
}

func (s *site) send(queue string, count int, out broker.Outgoing) {
	s.Helper()
	for range count {
		_, err := s.broker.Send(s.Context(), queue, out)
		s.ok(err)
	}
}

func (s *site) order(count int, kind string) {
	s.Helper()
	s.send("orders", count, broker.Outgoing{Type: "order", Body: fmt.Appendf(nil, "%q", kind)})
}

// ask begins a conversation, and returns the initiator's handle.
func (s *site) ask(d broker.Dialog, out broker.Outgoing) string {
	s.Helper()
	e, err := s.broker.Begin(s.Context(), d)
	s.ok(err)
	_, err = s.broker.SendOn(s.Context(), e.Handle, out)
	s.ok(err)
	return e.Handle
}

func (s *site) awaitQueue(name, what string, holds func(broker.QueueInfo) bool) {
	s.Helper()
	redistest.Eventually(s, name+" to be "+what, func() bool {
		q, err := s.broker.Queue(s.Context(), name)
		return err == nil && holds(q)
	})
}

func (s *site) awaitIdle(name string) {
	s.Helper()
	s.awaitQueue(name, "idle", func(q broker.QueueInfo) bool { return q.Counts.Ready+q.Counts.Locked == 0 })
}

// writeFaulty stores version B.
func (s *site) writeFaulty() (path string) {
	module, err := os.ReadFile(s.module)
	s.ok(err)
	s.ok(os.WriteFile(filepath.Join(s.dir, "b.wasm"), bytes.ReplaceAll(module, []byte("drilled version A"), []byte("drilled version B")), 0o600))
	return "./b.wasm"
}

func (s *site) deployFaulty(flags string) {
	s.Helper()
	s.compiling.Lock()
	defer s.compiling.Unlock()
	s.withRedis("plugin deploy shop --wait 5m --file " + s.writeFaulty() + " " + flags)
}

func (s *site) redisDo(args ...any) {
	s.Helper()
	s.ok(s.redis.Client(s).Do(s.Context(), args...).Err())
}

func (s *site) sql(statements string) string { return pgtest.Exec(s, s.database.OwnerURL, statements) }
