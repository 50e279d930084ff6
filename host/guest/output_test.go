package guest

import (
	"bytes"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"parley/internal/model"
	"parley/internal/testkit/cputime"
	"parley/internal/testkit/tier"
)

// of returns the lines of one stream.
func of(lines []model.LogLine, stream string) (texts []string) {
	for _, l := range lines {
		if l.Stream == stream {
			texts = append(texts, l.Text)
		}
	}
	return texts
}

func size(texts []string) (n int) {
	for _, s := range texts {
		n += len(s)
	}
	return n
}

// heap is the memory in use after a collection.
func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// TestOutputFlood: a guest that prints for its whole 2 s keeps its deadline, and its last 64 KiB are kept
// (wasm-stdout-flood).
func TestOutputFlood(t *testing.T) {
	tier.NoRace(t) // instrumented, a busy machine does not write a flood within the time limit
	var log bytes.Buffer
	p := load(t, wat(t, "trouble"), Options{
		Name: "flood", Limits: Limits{Time: 2 * time.Second},
		Log: slog.New(slog.NewTextHandler(&log, nil)),
	})
	before := heap()
	start := time.Now()
	cpuBefore := cputime.Used(t)
	r := attemptOf(t, p, "o")
	took := time.Since(start)
	if used := cputime.Used(t) - cpuBefore; used > time.Duration(runtime.GOMAXPROCS(0))*2*time.Second+soon { // the collector runs beside it
		t.Errorf("it used %v of CPU time", used)
	}
	wantRollback(t, r, model.ReasonDeadlineExceeded, "")
	for _, stream := range []string{"stdout", "stderr"} {
		lines := of(r.Logs, stream)
		if n := size(lines); n > 66<<10 || n < 50<<10 {
			t.Errorf("%s: %d bytes are kept", stream, n)
		}
		var cut int
		if _, err := fmt.Sscanf(lines[0], "truncated %d bytes", &cut); err != nil || cut < 1<<20 {
			t.Errorf("%s: the first line is %q", stream, lines[0])
		}
		if last := lines[len(lines)-1]; !strings.HasPrefix(last, "a line of sixty-four bytes") {
			t.Errorf("%s: the last line is %q", stream, last)
		}
	}
	if n, seconds := strings.Count(log.String(), "stream="), int(took/time.Second)+2; n > 2*seconds*linesPerSecond { // stderr has the allowance of warnings
		t.Errorf("%d lines are in the host's log", n)
	}
	if grown := int64(heap()) - int64(before); grown > 16<<20 {
		t.Errorf("the host's memory grew by %d bytes", grown)
	}
}

// TestResultUnaffected: diagnostics never change how an attempt ends.
func TestResultUnaffected(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	r := attemptOf(t, p, "p") // 100,000 lines on either stream
	wantCommit(t, r)
	const written = 100_000 * 64
	if lines := of(r.Logs, "stderr"); lines[0] != fmt.Sprintf("truncated %d bytes", written-(size(lines[1:])+len(lines)-1)) {
		t.Errorf("the mark is %q", lines[0])
	}
	r = attemptOf(t, p, "?")
	if len(r.Logs) != 0 {
		t.Errorf("output of the attempt before: %+v", r.Logs)
	}
}

func TestLongLine(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	r := attemptOf(t, p, "L") // 10 MiB without a line feed
	wantCommit(t, r)
	lines := of(r.Logs, "stdout")
	if len(lines) != 2 || lines[0] != fmt.Sprintf("truncated %d bytes", 10<<20-64<<10) || lines[1] != strings.Repeat("x", 64<<10) {
		t.Errorf("%d lines, first %q", len(lines), lines[0])
	}
}

func TestInvalidBytes(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	r := attemptOf(t, p, "f")
	wantCommit(t, r)
	lines := of(r.Logs, "stdout")
	if len(lines) != 1 || !utf8.ValidString(lines[0]) || !strings.Contains(lines[0], "\uFFFD") {
		t.Errorf("got %q", lines)
	}
}

// TestLogFlood: lines logged through the ABI are bounded by bytes, by number, and by the limit on host calls.
func TestLogFlood(t *testing.T) {
	tier.Slow(t)
	p := load(t, wat(t, "trouble"), Options{})
	r := attemptOf(t, p, "k")
	wantRollback(t, r, model.ReasonHostCallLimit, "")
	lines := of(r.Logs, "log")
	if n := size(lines); n > 66<<10 || len(lines) > maxLines+1 {
		t.Errorf("%d lines of %d bytes are kept", len(lines), n)
	}
	if !strings.HasPrefix(lines[0], "truncated ") {
		t.Errorf("the first line is %q", lines[0])
	}
}

// TestTail: whatever the sizes of the writes, the last bytes are kept and the others counted.
func TestTail(t *testing.T) {
	for _, write := range []int{1, 3, 7, 10, 11, 25} {
		tail := tail{limit: 10}
		var all []byte
		for i := range 20 {
			p := bytes.Repeat([]byte{byte('a' + i)}, write)
			all = append(all, p...)
			tail.write(p)
			if want := all[max(len(all)-10, 0):]; !bytes.Equal(tail.kept(), want) {
				t.Fatalf("writes of %d: kept %q, want %q", write, tail.kept(), want)
			}
			if len(tail.buf) > 20 {
				t.Fatalf("writes of %d: %d bytes are held", write, len(tail.buf))
			}
		}
		if tail.total != int64(len(all)) {
			t.Errorf("writes of %d: total is %d", write, tail.total)
		}
	}
}

func TestErrorsOutlastAFloodOfOtherLines(t *testing.T) {
	var log bytes.Buffer
	p := newProxy(t, Options{Log: slog.New(slog.NewTextHandler(&log, nil))}, dialogInvocation())
	const usual = 300
	for range usual {
		p.with("log", int(slog.LevelWarn), "INFO usual") // as log/slog writes to stderr
	}
	p.with("log", int(slog.LevelWarn), "declined")
	for range usual {
		p.with("log", int(slog.LevelWarn), "usual")
	}
	p.with("log", int(slog.LevelError), "declined")
	p.print(strings.Repeat("usual\n", usual) + `ERROR declined
level=error msg=declined
{"severity": "ERROR", "message": "declined"}
{"level":50,"time":1,"msg":"declined"}
`)
	wantEqual(t, strings.Count(log.String(), "msg=declined"), 6)
	wantEqual(t, p.collect().Telemetry.DroppedLines, 3*usual-strings.Count(log.String(), "msg=usual"))
}

// TestLogSinkShare: at most 100 lines in a second, and the next second says how many are missing.
func TestLogSinkShare(t *testing.T) {
	var log bytes.Buffer
	s := newLogSink(slog.New(slog.NewTextHandler(&log, nil)), "p")
	for _, c := range []struct {
		n                int
		second           int64
		allowed, skipped int
	}{
		{60, 1, 60, 0},
		{60, 1, 40, 0},
		{5, 1, 0, 0},
		{3, 2, 3, 25},
		{200, 2, 96, 0},
		{1, 5, 1, 104},
	} {
		allowed, skipped := 0, 0
		for range c.n {
			may, missing := s.share(slog.LevelInfo, "", c.second)
			if skipped += missing; may {
				allowed++
			}
		}
		if allowed != c.allowed || skipped != c.skipped {
			t.Errorf("%d lines in second %d: %d allowed, %d reported missing; want %d, %d", c.n, c.second, allowed, skipped, c.allowed, c.skipped)
		}
	}
	s.of(dialogInvocation(), dialogInvocation().Traceparent()).Log(t.Context(), 4, "hello")
	for _, want := range []string{"level=WARN", "msg=hello", "plugin=p", "queue=orders", "attempt=3", "message_id=id-1", "trace_id=4bf92f3577b34da6a3ce929d0e0e4736", "span_id=00f067aa0ba902b7"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log line %q does not contain %s", log.String(), want)
		}
	}
}

// TestLogSinkBytes: a plugin that logs lines of 64 KiB all the time gets 64 KiB of log a second, whatever they are made of, and each line says
// how long it was.
func TestLogSinkBytes(t *testing.T) {
	for _, c := range []struct {
		what, text string
		lines      int
	}{
		{"letters", strings.Repeat("x", 64<<10), 16},
		{"what is logged as escapes", strings.Repeat("\x01", 64<<10), 4},
		{"wide letters", strings.Repeat("\u3042", 20<<10), 4},
	} {
		var log bytes.Buffer
		s := newLogSink(slog.New(slog.NewTextHandler(&log, nil)), "p")
		for range 100 {
			if allowed, _ := s.share(slog.LevelInfo, c.text, 1); allowed {
				s.log.Info(cutLine(c.text, len(c.text)), "stream", "log")
			}
		}
		if n := strings.Count(log.String(), "stream="); n != c.lines || log.Len() > bytesPerSecond+200*n {
			t.Errorf("%s: %d lines of %d bytes in all, want %d lines", c.what, n, log.Len(), c.lines)
		}
		if want := fmt.Sprintf("(%d bytes in all)", len(c.text)); !strings.Contains(log.String(), want) {
			t.Errorf("%s: the log does not say %q", c.what, want)
		}
	}
}
