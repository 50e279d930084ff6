package guest

import (
	"context"
	"slices"

	"parley/host/guest/internal/memfs"
)

// An instance has one account in the Budget: its linear memory, plus the files and the HTTP and SQL buffers that the host keeps for its attempt.
// All of them wait for room in the same way, on the guest's goroutine.

// smallBuffer is the size up to which instanceOverhead covers a buffer.
const smallBuffer = 64 << 10

// hold counts n bytes of buffers until Release, or the end of the attempt. It waits for room, and may stop the guest.
func (in *instance) hold(n int) {
	if in.memory.footprint != nil {
		in.awaitMemory(growth{buffers: int64(n)})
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
	in.sqlOutcome = sqlOutcome{}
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
