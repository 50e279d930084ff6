package guest

import (
	"context"
	"reflect"
	"slices"

	"parley/host/guest/internal/memfs"
)

// An instance has one account in the Budget: its linear memory, plus all that the host keeps for its attempt.
// All of them wait for room in the same way, on the guest's goroutine.

// smallBuffer is the size up to which instanceOverhead covers a buffer.
const smallBuffer = 64 << 10

// hold counts n bytes of buffers until Release, or the end of the attempt. It waits for room, and may stop the guest.
func (in *instance) hold(n int) {
	if in.memory.footprint != nil {
		in.awaitMemory(growth{buffers: int64(n)})
	}
}

// heldBytes has the parts of an attempt's account that are released only when it ends.
type heldBytes struct {
	stack, records int // what the account has for them

	seen, journal, jobOutput int // sizes of the records that nothing else measures
}

// recordOverhead is what an effect or a file takes besides its contents.
const recordOverhead = 512

// recordBytes is the size of what host functions keep on the Go heap for the attempt.
func (in *instance) recordBytes() int {
	n := in.effectBytes + (len(in.effects)+in.files.Peak.Files)*recordOverhead
	n += in.held.seen + in.held.journal + in.held.jobOutput + len(in.instruction) + len(in.cuts.last)
	n += len(in.stdout.buf) + len(in.stderr.buf) + in.logs.bytes
	if in.next != nil {
		n += in.next.bytes
	}
	if t := in.telemetry; t != nil {
		const valueBytes = 8
		n += t.spanBytes + t.attemptBytes + t.measurements*valueBytes
	}
	return n
}

// holdRecords counts the attempt's records, and those that it is about to add. It follows every host call.
func (in *instance) holdRecords(planned int) {
	if more := in.recordBytes() + planned - in.held.records; more > smallBuffer {
		in.hold(more)
		in.held.records += more
	}
}

// holdStack holds room for a deep call stack to double, which wazero does without asking. The present one counts as part of the Go runtime.
func (in *instance) holdStack() {
	if !in.calls.IsValid() {
		return
	}
	size := in.calls.Len()
	if mayDouble := size > deepStack && size <= maxStack; mayDouble && 2*size > in.held.stack {
		in.hold(2*size - in.held.stack)
		in.held.stack = 2 * size
	}
}

// dropStack leaves the call stack of a closed instance to the garbage collector.
func (in *instance) dropStack() {
	if b := in.plugin.opts.Budget; b != nil && in.calls.IsValid() {
		size := in.calls.Len()
		in.calls, in.handle = reflect.Value{}, nil
		b.garbage.Add(int64(size))
	}
}

// backgroundAccount is the account of an instance for the goroutines of its calls and statements. It implements outbound.Memory.
type backgroundAccount struct{ in *instance }

func (in *instance) backgroundAccount() backgroundAccount {
	if in.errands == nil && in.memory.footprint != nil {
		in.errands = make(chan func())
	}
	return backgroundAccount{in}
}

// Hold has the guest wait for room, if there is none, as soon as it waits for anything.
func (a backgroundAccount) Hold(ctx context.Context, n int) error {
	budget := a.in.plugin.opts.Budget
	if budget == nil {
		return nil
	}
	if granted, _ := budget.grow(&a.in.memory, growth{buffers: int64(n)}, nil); granted {
		return nil
	}
	held := make(chan struct{})
	errand := func() {
		a.in.hold(n)
		close(held)
	}
	for errands := a.in.errands; ; errands = nil {
		select {
		case errands <- errand:
		case <-held:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (a backgroundAccount) Release(n int) { a.in.memory.countBuffers(-int64(n)) }

// freeBuffers frees the attempt's blocks and settles its account. Its calls have ended, and nothing reads its files any more.
func (in *instance) freeBuffers() {
	in.endStatement()
	in.dropComputed()
	in.cuts.reset()
	in.sqlOutcome, in.held, in.seen = sqlOutcome{}, heldBytes{}, nil
	for _, slab := range in.blocks.mapped {
		release(slab)
	}
	in.blocks = blocks{}
	if held := in.memory.buffers.Load(); held != 0 {
		in.memory.countBuffers(-held)
	}
}

const (
	blockSize = memfs.ChunkSize
	slabSize  = 16 * blockSize
)

// blocks is the memory of an attempt's large files and query results. It is outside the Go heap, where garbage would grow in proportion to it and
// outlast the attempt.
type blocks struct {
	mapped [][]byte
	free   [][]byte
}

// take returns an empty block with a capacity of blockSize. It calls hold before it allocates.
func (b *blocks) take(hold func(n int) error) ([]byte, error) {
	if len(b.free) == 0 {
		if err := hold(slabSize); err != nil {
			return nil, err
		}
		slab, isMapped := reserve(slabSize)
		if isMapped {
			b.mapped = append(b.mapped, slab)
		} else {
			slab = make([]byte, slabSize)
		}
		b.free = slices.AppendSeq(b.free, slices.Chunk(slab, blockSize))
	}
	last := len(b.free) - 1
	block := b.free[last]
	b.free = b.free[:last]
	return block[:0], nil
}

func (b *blocks) put(unused ...[]byte) { b.free = append(b.free, unused...) }
