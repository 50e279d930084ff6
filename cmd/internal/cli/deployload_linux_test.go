package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// deployLoad is what TestDeploysUnderLoad does: so many changes, at so many messages a second. Memory may grow by so many percent: it swings by a third
// from one change to the next, which a few changes do not even out.
type deployLoad struct{ changes, rate, growth int }

// wantedLoad is a short one, or with PARLEY_DEPLOYS=100 so many changes at 2,000 messages a second.
func wantedLoad(t *testing.T) deployLoad {
	text := os.Getenv("PARLEY_DEPLOYS")
	if text == "" {
		return deployLoad{10, 300, 50}
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 10 {
		t.Fatalf("PARLEY_DEPLOYS is %q: give a number of changes, at least 10", text)
	}
	return deployLoad{n, 2000, 20}
}

// TestDeploysUnderLoad: versions come and go while two hosts work, bad ones and identical ones among them, and one host is killed in the middle. Nothing is
// rolled back or lost, order is kept, and the host that lives takes no more memory at the end.
func TestDeploysUnderLoad(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	const sessions = 50
	load := wantedLoad(t)
	f := &deploying{hostPair: newHostPair(t, sessions, 0)}
	code, err := os.ReadFile(filepath.Join(filepath.Dir(f.file), "forward.wasm"))
	if err != nil {
		t.Fatal(err)
	}
	f.forward = code
	finish := f.keepSending(time.Duration(sessions) * time.Second / time.Duration(load.rate))
	began := time.Now()
	for i := range load.changes {
		if i == load.changes/2 {
			f.killOne()
		}
		f.change(i)
		f.memory = append(f.memory, residentMiB(t, f.hosts[1].Process.Pid))
	}
	took := time.Since(began)
	finish()
	f.wantNoRollbacks()
	half := load.changes / 2
	t.Logf("%d changes in %v, %.0f messages a second, MiB of a host: %v", load.changes, took.Round(time.Millisecond), float64(sessions*f.each)/took.Seconds(), f.memory)
	if before, after := median(f.memory[:half]), median(f.memory[half:]); after > before*(100+load.growth)/100 {
		t.Errorf("memory grew from %d to %d MiB", before, after)
	}
}

// deploying is two hosts whose plugin changes.
type deploying struct {
	*hostPair
	forward []byte // the module that forwards
	now     string // digest that runs
	good    int    // versions that were deployed
	memory  []int
}

// mostBehind is how many messages may wait before no more are sent: a busy machine does not keep up with every pace.
const mostBehind = 10_000

// keepSending runs pace in the background. finish ends it, and checks that all has arrived once and in order.
func (f *deploying) keepSending(every time.Duration) (finish func()) {
	stop, fed := make(chan struct{}), make(chan error, 1)
	go func() { fed <- f.pace(every, stop) }()
	return func() {
		f.t.Helper()
		close(stop)
		if err := <-fed; err != nil {
			f.t.Fatal(err)
		}
		f.await(f.sessions * f.each)
		f.settle()
		f.check()
	}
}

// pace sends each session its next message, again and again, until stop is closed.
func (f *deploying) pace(every time.Duration, stop <-chan struct{}) error {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for behind := false; ; {
		if f.each%20 == 0 {
			q, err := f.b.Queue(f.t.Context(), "in")
			if err != nil {
				return err
			}
			behind = q.Counts.Ready > mostBehind
		}
		if behind {
			select {
			case <-tick.C:
				continue
			case <-stop:
				return nil
			}
		}
		msgs := make([]broker.Outgoing, f.sessions)
		for i := range msgs {
			msgs[i] = broker.Outgoing{SessionID: "s" + strconv.Itoa(i), Body: []byte(strconv.Itoa(f.each))}
		}
		if _, err := f.b.Send(f.t.Context(), "in", msgs...); err != nil {
			return err
		}
		f.each++
		select {
		case <-tick.C:
		case <-stop:
			return nil
		}
	}
}

// change makes one change after the other: two good versions, the same again, one that does not start, and a rollback.
func (f *deploying) change(i int) {
	f.t.Helper()
	switch i % 5 {
	case 0, 1:
		f.good++
		f.deploy(variant(f.forward, "v"+strconv.Itoa(f.good)), "deployed")
	case 2:
		f.deploy(variant(f.forward, "v"+strconv.Itoa(f.good)), "unchanged")
	case 3:
		before := f.now
		f.deploy(variant(startTrap(), "t"+strconv.Itoa(i)), "deployed")
		redistest.Eventually(f.t, "both hosts to refuse a version", func() bool {
			return f.onBoth(func(m *model.MonitorReport) bool { return m.Refused == f.now && m.Digest == before })
		})
		f.rollBack()
		if f.now != before {
			f.t.Fatalf("the rollback led to %s, want %s", f.now, before)
		}
	case 4:
		f.rollBack()
	}
	redistest.Eventually(f.t, "both hosts to run the version", func() bool {
		return f.onBoth(func(m *model.MonitorReport) bool { return m.Digest == f.now })
	})
}

// deploy deploys a module, and does not wait for hosts: one that was killed is on their list for a while.
func (f *deploying) deploy(code []byte, status string) {
	f.t.Helper()
	file := filepath.Join(f.t.TempDir(), "next.wasm")
	if err := os.WriteFile(file, code, 0o600); err != nil {
		f.t.Fatal(err)
	}
	f.now = f.changed(status, "plugin", "deploy", "forward", "--file", file, "--wait", "1ms")
}

func (f *deploying) rollBack() {
	f.t.Helper()
	f.now = f.changed("rolled_back", "plugin", "rollback", "forward", "--wait", "1ms")
}

// changed runs a command that changes the version, and returns the digest that it names.
func (f *deploying) changed(status string, args ...string) string {
	f.t.Helper()
	r := f.s.run(args...)
	if r.code != 0 && !strings.Contains(r.err, "is not running it after") && !strings.Contains(r.err, "cannot run there") {
		f.t.Fatalf("%v: exit %d: %s", args, r.code, r.err)
	}
	o := r.object(f.t)
	if o["status"] != status {
		f.t.Fatalf("%v: %v, want %s", args, o, status)
	}
	return fmt.Sprint(o["sha256"])
}

// monitors are those of the hosts that live.
func (f *deploying) monitors() (all []model.MonitorReport) {
	f.t.Helper()
	hosts, err := f.b.ListHosts(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	for _, h := range hosts {
		for _, p := range f.hosts {
			if strings.HasSuffix(h.Name, ":"+strconv.Itoa(p.Process.Pid)) {
				all = append(all, h.Monitors...)
			}
		}
	}
	return all
}

// onBoth reports whether something holds of both hosts.
func (f *deploying) onBoth(holds func(m *model.MonitorReport) bool) bool {
	all := f.monitors()
	return len(all) == len(f.hosts) && !slices.ContainsFunc(all, func(m model.MonitorReport) bool { return !holds(&m) })
}

// killOne kills the first host as it works, and starts it again.
func (f *deploying) killOne() {
	f.t.Helper()
	f.wantNoRollbacks()
	if err := f.hosts[0].Process.Kill(); err != nil {
		f.t.Fatal(err)
	}
	_ = f.hosts[0].Wait() // it says that it was killed
	f.start(0)
}

// wantNoRollbacks looks at what both hosts have counted.
func (f *deploying) wantNoRollbacks() {
	f.t.Helper()
	for _, m := range f.monitors() {
		if m.RolledBack+m.DeadLettered != 0 || m.Recess != "" {
			f.t.Errorf("a host rolled back %d units and dead-lettered %d, %q", m.RolledBack, m.DeadLettered, m.Recess)
		}
	}
}

func median(all []int) int { return slices.Sorted(slices.Values(all))[len(all)/2] }

// residentMiB is how much memory Linux counts for a process.
func residentMiB(t *testing.T, pid int) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "VmRSS:")
	kib, err := strconv.Atoi(strings.Fields(rest)[0])
	if err != nil {
		t.Fatal(err)
	}
	return kib >> 10
}
