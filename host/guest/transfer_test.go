package guest

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"

	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func noise(size int64) io.Reader { return io.LimitReader(rand.NewChaCha8([32]byte{}), size) }

// receipt describes an upload.
func receipt(contentLength int64, body io.Reader) string {
	sum := crc32.NewIEEE()
	n, err := io.Copy(sum, body)
	return fmt.Sprintf("%d of %d: %x %v", n, contentLength, sum.Sum32(), err)
}

// mover is the plugin testdata/transfer with its server.
type mover struct {
	*Plugin
	url  string
	gate sync.RWMutex // uploads are not read while it is locked
}

func newMover(t testing.TB, o Options) *mover {
	m, mux := &mover{}, http.NewServeMux()
	mux.HandleFunc("/source/{size}", func(w http.ResponseWriter, r *http.Request) {
		size, _ := strconv.ParseInt(r.PathValue("size"), 10, 64)
		_, _ = io.Copy(w, noise(size))
	})
	mux.HandleFunc("/sink", func(w http.ResponseWriter, r *http.Request) {
		m.gate.RLock()
		defer m.gate.RUnlock()
		body := io.Reader(r.Body)
		if form, err := r.MultipartReader(); err == nil {
			body, _ = form.NextPart()
		}
		_, _ = io.WriteString(w, receipt(r.ContentLength, body))
	})
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).EnableFullDuplex()
		_, _ = io.Copy(w, r.Body)
		w.Header().Set(http.TrailerPrefix+"Status", "done")
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	o.HTTP, o.Capabilities = outbound.NewClient(outbound.Options{}), []Capability{ToHTTP + Capability(server.URL)}
	t.Cleanup(o.HTTP.Close)
	m.Plugin, m.url = load(t, goGuest(t, "testdata/transfer"), o), server.URL
	return m
}

func (m *mover) move(verb string, mebibytes int) host.Result {
	return m.Run(context.Background(), calling(verb, fmt.Sprint(mebibytes, " ", m.url)))
}

// deliver repeats the attempt of a new message while it is released, as a host does.
func (m *mover) deliver(verb string, mebibytes int) host.Result {
	uid := fmt.Sprint(rand.Uint64())
	for {
		inv := calling(verb, fmt.Sprint(mebibytes, " ", m.url))
		inv.Unit.Messages[0].StoredUID = uid
		if res := m.Run(context.Background(), inv); res.Settlement.Verdict != model.VerdictRelease || res.Fault != nil {
			return res
		}
	}
}

func wantLine(t testing.TB, res host.Result, want string) {
	t.Helper()
	if res.Settlement.Verdict != model.VerdictCommit || len(res.Logs) != 1 || res.Logs[0].Text != want {
		t.Errorf("got %v %s, logs %v, want %q", res.Settlement.Verdict, res.Settlement.FailText, res.Logs, want)
	}
}

func TestLargeFiles(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	m := newMover(t, Options{})
	t.Run("bodies of any length arrive", func(t *testing.T) {
		for verb, contentLength := range map[string]int64{"stream": -1, "multipart": -1, "file": 9 << 20, "whole": 9 << 20} {
			wantLine(t, m.move(verb, 9), receipt(contentLength, noise(9<<20)))
		}
		wantLine(t, m.move("stream", 1), receipt(1<<20, noise(1<<20)))
		wantLine(t, m.move("stream", 0), receipt(0, noise(0)))
		wantLine(t, m.move("echo", 40), "41943040 map[Status:[done]]")
	})
	t.Run("a bad request is no outage", func(t *testing.T) {
		for verb, want := range map[string]string{"short": "its stated length is", "broken": "the source broke", "host": "Request.Host", "trailer": "Request.Trailer"} {
			wantRollback(t, m.move(verb, 1), model.ReasonHandlerError, want)
			wantRollback(t, m.move(verb, 3), model.ReasonHandlerError, want)
		}
	})
	t.Run("a stated limit covers the whole request", func(t *testing.T) {
		limited := newMover(t, Options{Limits: Limits{HTTP: outbound.Limits{Request: 2 << 20}}})
		for _, verb := range []string{"stream", "file", "whole"} {
			res := limited.move(verb, 3)
			if wantRollback(t, res, model.ReasonHandlerError, "limits: {http_request: 4MiB}"); res.Usage.HTTPRequest <= 2<<20 {
				t.Errorf("%s used %d bytes", verb, res.Usage.HTTPRequest)
			}
		}
	})
	t.Run("garbage fails no attempt", func(t *testing.T) {
		small := newMover(t, Options{Limits: Limits{Memory: 64 << 20}})
		wantCommit(t, small.move("churn", 36))
		wantCommit(t, small.deliver("churn", 36)) // whether it fits a worn instance depends on the collector's timing
		for _, size := range []int{8, 16, 28} {
			wantCommit(t, small.deliver("keep", size))
		}
		if s := small.move("churn", 36).Settlement; s.Verdict != model.VerdictRelease {
			t.Errorf("beside what others have left: %+v", s)
		}
		wantCommit(t, small.move("keep", 8))
		wantRollback(t, small.move("churn", 70), model.ReasonMemoryLimit, "limits: {memory: 128MiB}") // the same uid, so no further chance
	})
	t.Run("a leftover timer's file reaches no other message", func(t *testing.T) {
		own := newMover(t, Options{})
		for range 3 {
			wantCommit(t, own.move("leave", 0))
			wantLine(t, own.deliver("look", 0), "true")
		}
	})
	t.Run("buffers wait for the budget", testBuffersWaitForTheBudget)
}

func testBuffersWaitForTheBudget(t *testing.T) {
	for verb, size := range map[string]int{"file": 40, "whole": 16} {
		b := budgetFor(140 << 20)
		m := newMover(t, Options{Budget: b})
		want := receipt(int64(size<<20), noise(int64(size<<20)))
		var attempts sync.WaitGroup
		m.gate.Lock()
		for range 4 { // their linear memories alone would fit
			attempts.Go(func() { wantLine(t, m.deliver(verb, size), want) })
		}
		func() {
			defer m.gate.Unlock()
			redistest.Eventually(t, "an attempt to wait", m.WaitingForMemory)
		}()
		attempts.Wait()
		if m.CloseIdle(0); b.linear.Load() != 0 {
			t.Errorf("%s left %d bytes in the budget", verb, b.linear.Load())
		}
	}
}
