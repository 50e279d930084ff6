package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"parley/cmd/internal/cli/hostcmd"
	"parley/internal/system/buildinfo"
	"parley/internal/testkit/redistest"
)

// devFixture drives dev --fixture as the packaged fixtures do.
type devFixture struct {
	cli
	stop     func()
	requests io.Writer
	replies  *json.Decoder
	stderr   *safeBuffer
}

func startDevFixture(t *testing.T, config string, flags ...string) *devFixture {
	stdin, requests := io.Pipe()
	replies, stdout := io.Pipe()
	stop := func() {
		_ = requests.Close()
		_, _ = io.Copy(io.Discard, replies) // the end of stdin alone ends dev
	}
	f := &devFixture{cli{t, "", "shop"}, stop, requests, json.NewDecoder(replies), &safeBuffer{}}
	args := append([]string{"dev", "--fixture", "--namespace", f.ns, "-f", writeFile(t, "shop.yaml", config)}, flags...)
	go func() {
		run(context.Background(), args, stdout, f.stderr, stdin)
		_, _ = stdin.Close(), stdout.Close()
	}()
	t.Cleanup(stop)
	f.redis = f.advance("0s").Redis
	return f
}

// advance returns an empty reply if dev has ended.
func (f *devFixture) advance(by string) (reply hostcmd.DevJSON) {
	_, _ = fmt.Fprintln(f.requests, by)
	_ = f.replies.Decode(&reply)
	return reply
}

func countingServer(t *testing.T) (url string, calls *atomic.Int32) {
	calls = new(atomic.Int32)
	remote := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	t.Cleanup(remote.Close)
	return remote.URL, calls
}

const scheduledPush = `
host: {outbound: {allow_networks: [127.0.0.1/32]}}
queues: [{name: q}]
schedules: [{name: s, cron: "@every 5m", queue: q}]
plugins: [{name: p, queue: q, push: {url: %q}}]`

func TestDevFixtureRunsWhatIsDueBeforeItAnswers(t *testing.T) {
	t.Parallel()
	for flag, want := range map[string]int32{"--no-schedules=false": 12, "--no-schedules": 0} {
		url, calls := countingServer(t)
		f := startDevFixture(t, fmt.Sprintf(scheduledPush, "http://127.0.0.1:1/hook"), flag, "--mock", "http://127.0.0.1:1="+url)
		if reply := f.advance("1h"); reply.Step != "advanced" || reply.Outcome != "" || calls.Load() != want {
			t.Errorf("with %s: %d runs in an hour, want %d: %+v %s", flag, calls.Load(), want, reply, f.stderr)
		}
		for _, invalid := range []string{"-1s", "soon", "1000000h"} {
			wantContains(t, f.advance(invalid).Text, "give a duration")
		}
	}
}

func TestDevFixtureStopsAtEachTokenOfARateLimit(t *testing.T) {
	t.Parallel()
	url, calls := countingServer(t)
	f := startDevFixture(t, strings.Replace(fmt.Sprintf(scheduledPush, url), "{name: q}", "{name: q, rate_limit: {rate: 1/h, burst: 1}}", 1), "--no-schedules")
	for range 6 {
		f.must("send", "q", "--body", "x")
	}
	if f.advance("3h30m"); calls.Load() != 4 {
		t.Errorf("%d messages were handled, want 4: %s", calls.Load(), f.stderr)
	}
}

func TestDevFixtureWaitsForALockButNotForAnUnreadQueue(t *testing.T) {
	t.Parallel()
	f := startDevFixture(t, "queues: [{name: q}, {name: unread}]")
	f.must("send", "unread", "--body", "x")
	f.must("send", "q", "--body", "x")
	token := f.must("receive", "q", "--settle", "none").lines(t)[0]["lock_token"].(string)
	f.must("send", "unread", "--body", "later", "--delay", "1s")
	answered := make(chan hostcmd.DevJSON)
	go func() { answered <- f.advance("24h") }()
	redistest.Eventually(t, "a second to pass", func() bool { return f.counts("unread")["ready"] == 2.0 })
	f.must("settle", "q", token, "complete")
	if reply := <-answered; reply.Step != "advanced" || reply.Outcome != "" {
		t.Errorf("the reply is %+v", reply)
	}
}

func TestDevFixtureRejectsAnEventThatItsWebhookIgnores(t *testing.T) {
	t.Parallel()
	secret := writeFile(t, "secret", "a secret")
	f := startDevFixture(t, fmt.Sprintf("queues: [{name: q}]\nwebhooks: [{name: gh, provider: github, secret: 'file:%s', queue: q, events: [release]}]", secret))
	wantContains(t, f.advance(`deliver {"webhook": "gh", "body": "{}", "event": "releaes"}`).Text, `ignore the event "releaes"`, "its events are release")
	f.advance(`deliver {"webhook": "gh", "body": "{}", "event": "release"}`)
	if stored := f.advance("peek q").Messages; len(stored) != 1 {
		t.Errorf("the queue has %+v", stored)
	}
}

func TestDevFixtureEndsOnMistakes(t *testing.T) {
	t.Parallel()
	const plugin = "queues: [{name: q}]\nplugins: [{name: p, source: missing.wasm, queue: q}]"
	for want, flags := range map[string][]string{
		"missing.wasm":       nil,
		"cannot be combined": {"--clock"},
		"has no databases":   {"--fresh-databases"},
		"two origins":        {"--mock", "https://api.example.com/v1=http://127.0.0.1:1"},
		"no plugin has it":   {"--mock", "https://api.example.com=http://127.0.0.1:1"},
	} {
		f := startDevFixture(t, plugin, flags...)
		if wantContains(t, f.stderr.String(), want); f.redis != "" {
			t.Errorf("dev is ready with %q", flags)
		}
	}
}

func TestDevClockGoesOnWhileItsOutputIsUnread(t *testing.T) {
	t.Parallel()
	url, calls := countingServer(t)
	unread, stdout := io.Pipe()
	defer unread.Close()
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int)
	args := []string{"dev", "--clock", "-f", writeFile(t, "shop.yaml", fmt.Sprintf(scheduledPush, url))}
	go func() { ended <- run(ctx, args, stdout, stdout, strings.NewReader("")) }()
	redistest.Eventually(t, "three hours of runs", func() bool { return calls.Load() >= 36 })
	if stop(); <-ended != 0 {
		t.Error("dev has failed")
	}
}

func TestSDKUpdatesAProject(t *testing.T) {
	t.Parallel()
	s, dir := cli{t, "", "shop"}, filepath.Dir(writeFile(t, ".gitignore", "/build"))
	s.refused(2, []string{"sdk", dir}, "--lang")
	s.must("init", dir, "--lang", "python")
	wheel := func(version string) string { return "parley-sdk/parley_client-" + version + "-py3-none-any.whl" }
	current, old := wheel(buildinfo.Release), wheel("0.1.0")
	replaceInFile(t, filepath.Join(dir, "requirements.txt"), current, old)
	if err := os.Rename(filepath.Join(dir, current), filepath.Join(dir, old)); err != nil {
		t.Fatal(err)
	}
	wantContains(t, s.must("sdk", dir).out, current, old, "requirements.txt")
	wantContains(t, s.must("sdk", dir).out, `"changed":[]`)
	for name, want := range map[string]string{"requirements.txt": "./" + current + "\nhttpx", ".gitignore": "/build\n/.venv\n__pycache__/\n.env\n"} {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		wantContains(t, string(text), want)
	}
}
