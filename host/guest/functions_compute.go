package guest

import (
	"errors"
	"math"
	"slices"

	"parley/host/guest/internal/compute"
	"parley/sdk/abi"
)

// computeRun runs an operation for the guest. Like the guest's own code it is bounded by fuel and time, and not by the limit of host calls.
func computeRun(in *instance, a args) int64 {
	in.hostCalls--
	operation, params, input := a.name(), a.view(), a.view()
	in.dropComputed()
	if a.err != 0 {
		return int64(a.err)
	}
	result, err := compute.Run(compute.Caller{
		Pay: func(units int) { in.pay(units * bytesPerUnit) },
		Random: readerFunc(func(b []byte) (int, error) {
			in.needRandom()
			return len(b), in.randomize(b)
		}),
		Grow:      in.growComputed,
		Hold:      in.holdComputed,
		MaxResult: int(min(in.plugin.opts.Limits.Memory, math.MaxInt32)),
	}, operation, params, input)
	if err == nil {
		in.computed.data = result
		return 0
	}
	in.dropComputed()
	in.computed.data, in.said = []byte(err.Error()), in.redact(err.Error())
	if failure, ok := errors.AsType[*compute.Error](err); ok {
		return int64(failure.Code)
	}
	return int64(abi.ErrInvalid)
}

// computeRead returns the result or the error of the last operation. The host drops it once the guest has it, because it can be as large as the
// guest's memory.
func computeRead(in *instance, a args) int64 {
	in.hostCalls--
	buf := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	n := fill(in, buf, in.computed.data)
	if n <= int64(len(buf)) {
		in.dropComputed()
	}
	return n
}

// computeOutcome is the result or the error of the last compute_run, until the guest has read it.
type computeOutcome struct {
	data   []byte
	mapped []byte // where a large result is: outside the Go heap, like blocks, and with room to grow in place
	held   int    // bytes in the account
}

// holdComputed implements compute.Caller.Hold.
func (in *instance) holdComputed(total int) {
	if c := &in.computed; total > max(c.held, smallBuffer) {
		in.hold(total - c.held)
		c.held = total
	}
}

// growComputed implements compute.Caller.Grow.
func (in *instance) growComputed(result []byte, n int) []byte {
	c, size := &in.computed, len(result)+n
	if size > slabSize {
		size += slabSize - size%slabSize
	}
	in.holdComputed(size)
	if size > slabSize && c.mapped == nil {
		c.mapped, _ = reserve(in.memory.limit + 2*slabSize)
		copy(c.mapped, result)
	}
	if size > len(c.mapped) {
		return slices.Grow(result, n)
	}
	return c.mapped[:len(result):size]
}

func (in *instance) dropComputed() {
	if in.computed.mapped != nil {
		release(in.computed.mapped)
	}
	in.memory.countBuffers(-int64(in.computed.held))
	in.computed = computeOutcome{}
}
