package guest

import (
	"context"
	"encoding/binary"
	"time"

	"parley/host"
	"parley/sdk/abi"
)

// restored returns an instance from the plugin's snapshot. It is nil if the caller has to start one, which also reports any error.
func (p *Plugin) restored(ctx context.Context, inv *host.Invocation) *instance {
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
	began := mono()
	defer func() { p.startCost.starting.Add(mono() - began) }()
	if len(s.readings) > 0 || p.snapshots.readsClock.Load() {
		// An id that is made of the time and a counter is unique only in a millisecond that no earlier instance has used.
		time.Sleep(time.Duration(p.lostAt.Load()-began) + time.Millisecond)
	}
	in.ticks, in.tickOffset = s.ticks, s.ticks-mono()
	if !in.restore(ctx, inv, s) {
		return nil
	}
	in.restoreNumber = int64(p.snapshots.restores.Add(1))
	return in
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

// moveReadings moves the kept time to the present. No two restores of a plugin get the same millisecond.
func (in *instance) moveReadings(s *snapshot) {
	if len(s.readings) == 0 {
		return
	}
	all := &in.plugin.snapshots
	all.turn.Lock()
	time.Sleep(time.Duration(all.restoredAt-mono()) + time.Millisecond)
	step := timeStep(s.wall, in.reading())
	all.restoredAt = mono()
	all.turn.Unlock()
	for _, at := range s.readings {
		word := in.memory.buf[at:]
		binary.LittleEndian.PutUint64(word, binary.LittleEndian.Uint64(word)+step)
	}
}
