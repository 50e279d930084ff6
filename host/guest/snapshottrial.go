package guest

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	mathrand "math/rand/v2"
	"sync"
	"time"

	"parley/sdk/abi"
)

// A snapshot may hold only a state that a start could reach at the moment of each restore. Otherwise instances would repeat the ids and keys that
// the start made. So a plugin starts twice, with the same seeds and different clocks, and the two memories may differ only in the time itself.

// These complete "It has no snapshot, because".
var (
	errStartIsRandom  = errors.New("its start draws random numbers")
	errStartSleeps    = errors.New("its start sleeps")
	errStartUsesFiles = errors.New("its start writes a file or leaves one open")
	errStartIsTraced  = errors.New("its start reads the trace of an attempt")
	errStartMeasures  = errors.New("its start records a metric")
	errStartIsTimed   = errors.New("its start sets a timer or derives a value from a clock")
	errStartFailed    = errors.New("a trial start failed")
)

const (
	// trialDistance lies between the wall clocks of the two starts. It changes every field of a date, and is a prime number of milliseconds and no
	// round number of any unit. Otherwise a remainder of the time could look constant.
	trialDistance = 34_696_633_493 * time.Millisecond
	// slowTick is how far the second start's monotonic clock moves at each reading, so that no measured duration looks constant.
	slowTick = 7_654_321_987 * time.Nanosecond
)

// trial has the clocks of a start that is made for a snapshot. They advance with each reading, so that a loop that waits for one ends.
type trial struct {
	wall           time.Time
	wallStep, tick time.Duration
	ticks          int64
	draws          int   // of random bytes
	obstacle       error // the first thing that the start did which a restore would not repeat
}

func (t *trial) readWall() time.Time {
	t.wall = t.wall.Add(t.wallStep)
	return t.wall
}

// readTicks begins alike in both starts, since a runtime keeps its first reading as the origin.
func (t *trial) readTicks() int64 {
	if t.ticks == 0 {
		t.ticks = int64(time.Microsecond)
	} else {
		t.ticks += int64(t.tick)
	}
	return t.ticks
}

// object rules out a snapshot. t may be nil.
func (t *trial) object(reason error) {
	if t != nil && t.obstacle == nil {
		t.obstacle = reason
	}
}

// trials lets one plugin try at a time, so that the room that it has found in the budget is its own.
var trials sync.Mutex

// trySnapshot returns a snapshot of the plugin, or why it cannot have one now.
func (p *Plugin) trySnapshot(ctx context.Context) (*snapshot, error) {
	trials.Lock()
	defer trials.Unlock()
	if !p.opts.Budget.isRoomyWith(3 * p.startCost.memory.Load()) { // two starts and the copy
		return nil, errNoRoom
	}
	var seed [32]byte
	_, _ = rand.Read(seed[:]) // it never fails
	s := &snapshot{budget: p.opts.Budget, secrets: p.opts.Secrets.current(), wall: time.Now().Truncate(time.Millisecond)}
	early := &trial{wall: s.wall, wallStep: time.Microsecond, tick: time.Microsecond}
	late := &trial{wall: s.wall.Add(trialDistance), wallStep: time.Millisecond, tick: slowTick}
	return s, p.startTrial(ctx, s, seed, early, func(memory []byte) error {
		s.ticks = early.ticks
		return p.startTrial(ctx, s, seed, late, func(later []byte) (err error) {
			if s.readings, err = findReadings(memory, later, timeStep(s.wall, s.wall.Add(trialDistance)), timeStep(s.wall, late.wall)); err != nil {
				return err
			}
			return s.store(memory, uint64(p.info.Memory.Min)*pageSize)
		})
	})
}

// startTrial starts an instance for s, and passes its memory to use unless the start rules out a snapshot.
func (p *Plugin) startTrial(ctx context.Context, s *snapshot, seed [32]byte, t *trial, use func(memory []byte) error) error {
	in, seeded := p.newInstance(nil), mathrand.NewChaCha8(seed)
	in.trial, in.secrets = t, s.secrets
	in.source = readerFunc(func(b []byte) (int, error) {
		if t.draws++; t.draws > 1 { // the first is for the runtime's seeds, which a restore replaces
			t.object(errStartIsRandom)
		}
		return seeded.Read(b)
	})
	in.awaitStart(&starters)
	err := in.start(ctx, nil, p.deadline())
	if in.endStart(); err != nil {
		return errStartFailed
	}
	defer in.close()
	if in.startUsedTmp || in.files.OpenCount() > 1 { // any use of a path leaves the root open
		t.object(errStartUsesFiles)
	}
	if in.telemetry != nil { // the first attempt of each instance reports it
		t.object(errStartMeasures)
	}
	in.begin(ctx, 0, p.deadline())
	results, err := in.module.ExportedFunction(abi.Snapshot).Call(&in.call)
	in.endBusy()
	memory, initialSize := in.module.Memory(), uint32(p.info.Memory.Min)*pageSize
	if memory.Size() == initialSize {
		memory.Grow(1) // see restore
	}
	switch {
	case err != nil || len(results) != 1 || memory.Size() == initialSize:
		t.object(errStartFailed)
	case uint32(results[0]) == 0:
		t.object(errStartIsRandom)
	}
	if t.obstacle != nil {
		return t.obstacle
	}
	content, _ := memory.Read(0, memory.Size())
	return use(content)
}

// timeStep is by how much the bits of a float64 of Unix milliseconds differ between two times. It holds for such a time plus any duration too.
func timeStep(from, to time.Time) uint64 {
	return math.Float64bits(float64(to.UnixMilli())) - math.Float64bits(float64(from.UnixMilli()))
}

// findReadings returns the addresses at which two memories differ. Each must hold a time that has moved by the same step, from least to most.
// The late clock gives each reading another millisecond, so all come from one reading: the time between two would be lost.
func findReadings(early, late []byte, least, most uint64) (addresses []int, _ error) {
	var step uint64
	if len(early) != len(late) {
		return nil, errStartIsTimed
	}
	for at := 0; at < len(early); at += 8 {
		switch moved := binary.LittleEndian.Uint64(late[at:]) - binary.LittleEndian.Uint64(early[at:]); {
		case moved == 0:
		case moved == step || step == 0 && least <= moved && moved <= most:
			addresses, step = append(addresses, at), moved
		default:
			return nil, errStartIsTimed
		}
	}
	return addresses, nil
}

// store copies the memory into the snapshot, which the plugin then holds.
func (s *snapshot) store(memory []byte, initialSize uint64) error {
	var ok bool
	if s.scratch, ok = reserve(initialSize); !ok {
		return errors.New("this system cannot map memory")
	}
	file, pages, err := sealedFile(memory)
	if err != nil { // instances copy it
		if pages, ok = reserve(uint64(len(memory))); !ok {
			release(s.scratch)
			return errNoRoom
		}
		copy(pages, memory)
	}
	s.memory = &sharedData{file: file, pages: pages}
	s.users.Store(1)
	s.budget.countRecycled(s.size())
	return nil
}
