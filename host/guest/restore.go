package guest

import (
	"context"
	"encoding/binary"
	"time"

	"parley/host"
	"parley/sdk/abi"
)

// restored returns an instance from the plugin's snapshot. It is nil if the caller has to start one, which also reports any error.
// If mayBeIdle, it may return an instance that became idle while the restore waited.
func (p *Plugin) restored(ctx context.Context, inv *host.Invocation, mayBeIdle bool) *instance {
	if !p.mayHaveSnapshot() {
		return nil
	}
	in := p.newInstance(nil)
	s, isDue := p.snapshots.use(in.secrets)
	if isDue {
		p.takeSnapshotInBackground()
	}
	if s == nil {
		return nil
	}
	defer s.release()
	var pause time.Duration
	if p.isPaced(s) {
		pause = time.Duration(p.startCost.quickest.Load())
		if pause < time.Duration(shortRun) { // a timer could take longer than such a start
			return nil
		}
		if idle := p.awaitPace(pause, inv, mayBeIdle); idle != nil {
			return idle
		}
	}
	began := mono()
	defer func() { p.startCost.starting.Add(mono() - began) }()
	time.Sleep(pause)
	in.ticks, in.tickOffset = s.ticks, s.ticks-began
	if !in.restore(ctx, inv, s) {
		return nil
	}
	p.snapshots.restores.Add(1)
	return in
}

// isPaced reports whether restores from s must be as slow as starts. An id that is made of a time and a counter is unique only because the next
// instance is later by a whole start.
func (p *Plugin) isPaced(s *snapshot) bool {
	return len(s.readings) > 0 || p.snapshots.readsClock.Load()
}

// awaitPace spaces restores as far apart as starts that use every processor. It returns nil, or an idle instance as restored does.
func (p *Plugin) awaitPace(start time.Duration, inv *host.Invocation, mayBeIdle bool) *instance {
	var idled <-chan struct{}
	if mayBeIdle {
		idled = p.idled
	}
	for {
		select {
		case p.pace <- struct{}{}:
			time.AfterFunc(start/time.Duration(growers.most()), func() { <-p.pace })
			return nil
		case <-p.stop:
			return nil
		case <-idled:
			if idle := p.take(inv.Workflow.Home()); idle != nil {
				return idle
			}
		}
	}
}

// restore gives a new instance the snapshot's state in place of a start. If that fails, the instance is closed.
func (in *instance) restore(ctx context.Context, inv *host.Invocation, s *snapshot) (ok bool) {
	defer in.endBusy()
	in.memory.data, in.memory.scratch = s.memory, s.scratch
	if in.createModule(ctx, inv, in.plugin.deadline()) != nil {
		return false
	}
	defer func() {
		if !ok {
			in.close()
		}
	}()
	// The runtime asks for the memory's address again when it grows, so a snapshot is always larger than a new memory. The instance's
	// reservation in the budget covers that.
	memory, awaitRoom := in.module.Memory(), in.memory.awaitRoom
	in.memory.scratch, in.memory.awaitRoom = nil, nil
	if _, ok := memory.Grow((uint32(s.memory.size()) - memory.Size()) / pageSize); !ok {
		return false
	}
	in.memory.awaitRoom = awaitRoom
	in.moveReadings(s)
	if in.module.ExportedFunction(abi.Resume).CallWithStack(&in.call, nil) != nil {
		return false
	}
	in.finishStart()
	return true
}

// moveReadings moves the kept time to the middle of the restore's pause, so that it is apart from that of a real start before or after it.
// No two restores of a plugin get the same millisecond.
func (in *instance) moveReadings(s *snapshot) {
	if len(s.readings) == 0 {
		return
	}
	all := &in.plugin.snapshots
	all.turn.Lock()
	time.Sleep(time.Duration(all.restoredAt-mono()) + time.Millisecond)
	step := timeStep(s.wall, in.reading().Add(-time.Duration(in.plugin.startCost.quickest.Load())/2))
	all.restoredAt = mono()
	all.turn.Unlock()
	for _, at := range s.readings {
		word := in.memory.buf[at:]
		binary.LittleEndian.PutUint64(word, binary.LittleEndian.Uint64(word)+step)
	}
}
