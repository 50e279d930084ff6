package main

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"parley/internal/testkit/redistest"
)

// scenario is one kind of fault under load.
type scenario struct {
	name     string
	server   []redistest.Option
	start    func(w *world) (url string) // starts the servers; nil: as cluster and replicas say
	durable  int                         // replicas that must confirm each write
	cluster  bool
	replicas bool                        // one for each master
	lease    time.Duration               // 0: 2 s
	shape    shape                       // zero: normal
	every    time.Duration               // between the end of one fault and the next
	fault    func(w *world, i int) error // nil: the scenario is only a load

	transfers  bool // it has a load and faults of its own; see playTransfers
	noInbox    bool
	pooled     bool                // through PgBouncer
	bankFaults []func(*bank) error // nil: crashFaults
}

var always = []redistest.Option{redistest.Persistent()}

var rewritable = []redistest.Option{redistest.Config("appendonly yes"), redistest.Config("appendfsync always")}

// unsynced writes each command to the append-only file before it answers, so the file shows all that a fault takes. With everysec, a slow
// sync delays the writes.
var unsynced = []redistest.Option{redistest.Persistent(), redistest.Config("appendfsync no")}

// scenarios returns all of them, kind by kind.
func scenarios() []scenario {
	return slices.Concat(hostFaults(), serverFaults(), refusals(), networkFaults(), unusualLoads(), clusterFaults(), topologyFaults(), transferScenarios())
}

// errNoFault is returned by a fault that did not happen this time. It is not counted.
var errNoFault = errors.New("no fault")

// met waits until a command has met a fault of the proxy.
func (w *world) met(f *redistest.Fault) error {
	select {
	case <-f.Hit():
		return nil
	case <-time.After(time.Second):
		return errNoFault
	}
}

// after waits and then undoes a fault, even when the run is ended meanwhile.
func (w *world) after(d time.Duration, undo func() error) error {
	w.rest(d)
	return undo()
}

func (w *world) pause(d time.Duration) error {
	w.server.Pause(w.t)
	return w.after(d, func() error { w.server.Resume(w.t); return nil })
}

// setting changes a setting of the server for a while.
func (w *world) setting(d time.Duration, name, to, back string) error {
	if err := w.do("CONFIG", "SET", name, to); err != nil {
		return err
	}
	return w.after(d, func() error { return w.do("CONFIG", "SET", name, back) })
}

// busy keeps the server in a script of somebody else, which is killed after three seconds.
func busy(w *world, _ int) error {
	ended := make(chan error, 1)
	other := w.server.Client(w.t)
	go func() { ended <- other.Do(w.t.Ctx, "EVAL", "while true do end", 0).Err() }()
	return w.after(3*time.Second, func() error {
		for range 100 {
			if w.do("SCRIPT", "KILL") == nil {
				break
			}
			w.rest(20 * time.Millisecond)
		}
		<-ended // it was killed, or the client gave up
		return nil
	})
}

// losesWrites kills the server and brings it back without what it wrote since a moment ago.
func losesWrites(w *world, _ int) error {
	const endOfTransaction = "*1\r\n$4\r\nEXEC\r\n"
	written := w.server.Written(w.t)
	redistest.Eventually(w.t, "a write to lose", func() bool { return w.server.Written(w.t) > written })
	w.rest(time.Duration(rand.IntN(700)) * time.Millisecond)
	w.server.Kill(w.t)
	all := w.server.History(w.t)
	kept := bytes.LastIndex(all[:written], []byte(endOfTransaction)) + len(endOfTransaction) // Written may have seen half of a write
	w.lost = append(w.lost, all[kept:]...)
	w.server.Lose(w.t, int64(kept))
	return nil
}
