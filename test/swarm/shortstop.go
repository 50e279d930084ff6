package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"parley/test/internal/rig"
)

// With the feature short-stop, a run begins on the hosts of lastRelease, and this build's hosts wait beside them. The library in this process
// cannot open the namespace yet, so the early clients use the old hosts' API or the outbox. The operator, the faults and the scenes follow the
// upgrade, and meet the work that the old hosts left half done.
const shortStop = "short-stop"

// lastRelease is a commit, spelled as in compat so that both use one binary.
const lastRelease = "851480e8"

// upgrade is the state of a short stop.
type upgrade struct {
	oldHosts []*rig.Host    // with plugins
	starting sync.WaitGroup // the new hosts, until they are ready
	done     chan struct{}  // closed when the library is connected, which in other runs is at the start
}

// firstBinary is the command that a run begins with.
func (w *world) firstBinary() string {
	if w.has[shortStop] {
		return w.tools.release
	}
	return w.tools.parley
}

// startOnLastRelease returns when the new hosts wait for the old ones.
func (w *world) startOnLastRelease() {
	w.must(w.writeConfig())
	if newDice(w.seed, "format of the last release").chance(50) {
		output(w.t, "", w.tools.release, "upgrade-format", "--yes", "--redis", w.url, "--namespace", w.namespace)
	}
	for i := range w.hostCount() {
		old := w.newHost(w.tools.release)
		w.startProcess(fmt.Sprint("old-host-", i), old)
		w.upgrade.oldHosts = append(w.upgrade.oldHosts, old)
	}
	for i := range w.hostCount() {
		name, host := fmt.Sprint("host-", i), w.newHost(w.tools.parley)
		w.hosts = append(w.hosts, host)
		w.spawn(&w.upgrade.starting, func() { w.startProcess(name, host) })
		w.insist("a new host to wait", func() error {
			log, err := os.ReadFile(w.path(name + ".log"))
			if err == nil && !strings.Contains(strings.ToLower(string(log)), "wait") {
				err = fmt.Errorf("it has logged %q", log)
			}
			return err
		})
	}
	w.startFrontEnds()
}

// beginsEarly reports whether a client sends before the upgrade.
func (w *world) beginsEarly(c *client) bool {
	return w.has[shortStop] && (c.outbox || w.frontEndOf(c) != nil)
}

// awaitUpgrade reports whether the run goes on.
func (w *world) awaitUpgrade() bool {
	select {
	case <-w.upgrade.done:
		return true
	case <-w.ctx.Done():
		return false
	}
}

// upgradeUnderLoad stops the old hosts, and returns when the new ones are ready.
func (w *world) upgradeUnderLoad() {
	d := newDice(w.seed, shortStop)
	w.sleep(millis(d.between(activeMillis/5, activeMillis*2/3)))
	begin := time.Now()
	for _, old := range w.upgrade.oldHosts {
		if !w.has["kill-host"] || d.chance(50) {
			w.must(old.Stop(syscall.SIGTERM))
			continue
		}
		w.must(old.Stop(syscall.SIGKILL))
		w.history.add(event{verb: injected, subject: "kill-host", begin: begin})
	}
	api := w.hosts[slices.IndexFunc(w.hosts, func(h *rig.Host) bool { return h.Binary == w.tools.release })]
	w.must(api.Stop(syscall.SIGTERM))
	api.Binary = w.tools.parley
	w.must(api.Start(w.ctx))
	w.upgrade.starting.Wait()
	w.history.add(event{verb: "upgrade", subject: "the hosts", begin: begin})
	w.broker = w.connect()
	w.checkPlacement()
	close(w.upgrade.done)
}
