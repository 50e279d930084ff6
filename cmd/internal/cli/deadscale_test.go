package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// mostMemory is what a command may use, whatever the number of dead letters.
const mostMemory = 200 << 20

// deadScale is a queue with many dead letters, on a server of its own, from which somebody receives all the time.
type deadScale struct {
	t      *testing.T
	s      cli
	server *redistest.Server
	b      *redisbroker.Broker
	n      int
	moved  atomic.Int64 // messages that were received and committed meanwhile
}

func newDeadScale(t *testing.T, n int) *deadScale {
	server := redistest.Borrow(t)
	f := &deadScale{t: t, s: cli{t, server.URL(), "scale"}, server: server, n: n}
	f.s.apply(plainQueues)
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: f.s.redis, Namespace: f.s.ns})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	f.b = b
	f.die(n)
	return f
}

// die makes n dead letters of some kinds, each with an error of its own.
func (f *deadScale) die(n int) {
	f.t.Helper()
	r, err := f.b.OpenReader(f.t.Context(), "hooks", model.ReaderOptions{Slots: 200, Limit: 1000, HostName: "dying"})
	if err != nil {
		f.t.Fatal(err)
	}
	defer func() { _ = r.Close(f.t.Context()) }()
	free := make([]int, r.Slots())
	for i := range free {
		free[i] = i
	}
	body := []byte(strings.Repeat("x", 200))
	for died := 0; died < n; {
		msgs := make([]broker.Outgoing, min(len(free), n-died))
		for i := range msgs {
			msgs[i] = broker.Outgoing{Body: body}
			if err := msgs[i].SetProperty("n", died+i); err != nil {
				f.t.Fatal(err)
			}
		}
		if _, err := f.b.Send(f.t.Context(), "hooks", msgs...); err != nil {
			f.t.Fatal(err)
		}
		rep, err := r.Turn(f.t.Context(), model.TurnRequest{Free: free, Empty: len(free), Top: 1})
		if err != nil {
			f.t.Fatal(err)
		}
		settle := make([]model.Settlement, len(rep.Units))
		for i, u := range rep.Units {
			settle[i] = model.Settlement{
				Unit: u, Verdict: model.VerdictDeadLetter, Reason: []string{"NoPrice", "NoAddress", "Refused"}[(died+i)%3],
				Description: fmt.Sprintf("article %d of order %d", i, died), Ran: &model.Ran{Digest: strings.Repeat("ab", 32)},
			}
		}
		if _, err := r.Turn(f.t.Context(), model.TurnRequest{Settle: settle}); err != nil {
			f.t.Fatal(err)
		}
		died += len(settle)
	}
}

// deliver sends and commits messages of the same queue until stop is called, which returns the longest time that one took.
func (f *deadScale) deliver() (stop func() time.Duration) {
	r, err := f.b.OpenReader(f.t.Context(), "hooks", model.ReaderOptions{Slots: 1, Limit: 1000, HostName: "going-on"})
	if err != nil {
		f.t.Fatal(err)
	}
	end, done := make(chan struct{}), make(chan time.Duration)
	go func() {
		worst := time.Duration(0)
		defer func() { done <- worst }()
		var settle []model.Settlement
		for {
			select {
			case <-end:
				_ = r.Close(f.t.Context())
				return
			default:
			}
			began := time.Now()
			if len(settle) == 0 {
				if _, err := f.b.Send(f.t.Context(), "hooks", broker.Outgoing{Type: "live"}); err != nil {
					f.t.Errorf("send beside it: %v", err)
					return
				}
			}
			rep, err := r.Turn(f.t.Context(), model.TurnRequest{Settle: settle, Free: []int{0}, Empty: 1, Top: 1})
			if err != nil {
				f.t.Errorf("receive beside it: %v", err)
				return
			}
			f.moved.Add(int64(len(settle)))
			settle = settle[:0]
			for _, u := range rep.Units {
				settle = append(settle, model.Settlement{Unit: u, Verdict: model.VerdictCommit})
			}
			worst = max(worst, time.Since(began))
		}
	}()
	return func() time.Duration { close(end); return <-done }
}

// run runs a command as a process of its own, holds it to its memory, and returns its output.
func (f *deadScale) run(args ...string) (out string, took time.Duration) {
	f.t.Helper()
	cmd, stdout, errs := command(f.t, append(args, "--redis", f.s.redis, "--namespace", f.s.ns, "-o", "json")...)
	began := time.Now()
	if err := cmd.Run(); err != nil {
		f.t.Fatalf("%s: %v: %s", strings.Join(args, " "), err, errs)
	}
	took = time.Since(began)
	f.spent(cmd, took, args)
	return stdout.String(), took
}

// runTo is run with the output in a file, of which it returns the number of lines.
func (f *deadScale) runTo(file string, args ...string) (lines int) {
	f.t.Helper()
	cmd, _, errs := command(f.t, append(args, "--redis", f.s.redis, "--namespace", f.s.ns)...)
	out, err := os.Create(file)
	if err != nil {
		f.t.Fatal(err)
	}
	cmd.Stdout = out
	began := time.Now()
	if err := cmd.Run(); err != nil {
		f.t.Fatalf("%s: %v: %s", strings.Join(args, " "), err, errs)
	}
	f.spent(cmd, time.Since(began), args)
	in, err := os.Open(file)
	if err != nil {
		f.t.Fatal(err)
	}
	defer func() { _ = in.Close() }()
	// Not all at once: the next process is a copy of this one first, and Linux counts what it had then.
	for part := make([]byte, 1<<20); ; {
		n, err := in.Read(part)
		lines += bytes.Count(part[:n], []byte("\n"))
		if err != nil {
			return lines
		}
	}
}

// spent holds a process that has ended to its memory.
func (f *deadScale) spent(cmd *exec.Cmd, took time.Duration, args []string) {
	f.t.Helper()
	memory := cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10
	f.t.Logf("%-50s %6d ms  %4d MiB", strings.Join(args, " "), took.Milliseconds(), memory>>20)
	var own syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &own); err != nil {
		f.t.Fatal(err)
	}
	if memory > max(mostMemory, own.Maxrss<<10) { // on Linux, a child's peak starts at that of its parent
		f.t.Errorf("%s took %d MiB", strings.Join(args, " "), memory>>20)
	}
}

// TestManyDeadLettersHoldNobodyUp: a command takes bounded memory whatever the number of dead letters, the last page costs what the first
// does, and deliveries of the same queue go on. PARLEY_DEAD_LETTERS=200000 makes it the full size. The growth rows of redisbroker bound and
// measure how long these commands occupy Redis.
func TestManyDeadLettersHoldNobodyUp(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	n := 3000
	if text := os.Getenv("PARLEY_DEAD_LETTERS"); text != "" {
		n, _ = strconv.Atoi(text)
	}
	f := newDeadScale(t, n)
	if first, last := f.pageCost(0), f.pageCost(int64(n-100)); last > 2*first {
		t.Errorf("Redis sent %d bytes for the last page, %d for the first", last, first)
	}
	stop := f.deliver()
	f.s.wantCount("hooks", "dead_letter", n)
	if out, _ := f.run("deadletter", "show", "hooks", fmt.Sprint(3*n/4)); strings.Count(out, "\n") != 1 {
		t.Errorf("one of them was shown as\n%s", out)
	}
	groups, _ := f.run("deadletter", "groups", "hooks")
	if out := groups; strings.Count(out, "\n") != 3 || !strings.Contains(out, fmt.Sprintf(`"dead_letters":%d`, (n+2)/3)) {
		t.Errorf("groups are\n%s", out)
	}
	if out, _ := f.run("deadletter", "list", "hooks", "--where", fmt.Sprintf("n >= %d", n-10)); strings.Count(out, "\n") != 10 {
		t.Errorf("a filter found\n%s", out)
	}
	file := filepath.Join(t.TempDir(), "dead.ndjson")
	if f.runTo(file, "deadletter", "export", "hooks") != n {
		t.Error("the export has not as many lines as there are dead letters")
	}
	before := f.moved.Load()
	group := regexp.MustCompile(`"dead_letter_group":"(\w+)"`).FindStringSubmatch(groups)[1]
	if out, _ := f.run("deadletter", "purge", "hooks", "--group", group, "--yes"); !strings.Contains(out, fmt.Sprintf(`"purged":%d`, (n+2)/3)) {
		t.Errorf("to delete a group printed %s", out)
	}
	f.run("deadletter", "resubmit", "hooks", "--all", "--yes")
	redistest.Eventually(t, "deliveries go on", func() bool { return f.moved.Load() > before })
	if q, err := f.b.Queue(t.Context(), "hooks"); err != nil || q.Counts.DeadLetter != 0 {
		t.Errorf("%d dead letters are left: %v", q.Counts.DeadLetter, err)
	}
	t.Logf("%d messages were delivered meanwhile, none took longer than %v", f.moved.Load(), stop())
}

// pageCost returns how many bytes Redis sends for a page that begins with a number.
func (f *deadScale) pageCost(from int64) int {
	f.t.Helper()
	c := f.server.Client(f.t)
	sent := func() int {
		n, err := strconv.Atoi(c.InfoMap(f.t.Context(), "stats").Item("Stats", "total_net_output_bytes"))
		if err != nil {
			f.t.Fatal(err)
		}
		return n
	}
	before, told := sent(), 0
	err := f.b.WalkDead(f.t.Context(), "hooks", model.DeadLetterWalk{From: from, Most: 100, Bodies: true}, func(*broker.Message) bool { told++; return true })
	if err != nil || told != 100 {
		f.t.Fatalf("%d dead letters from %d on: %v", told, from, err)
	}
	return sent() - before
}
