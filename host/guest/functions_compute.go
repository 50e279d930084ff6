package guest

import (
	"errors"
	"math"

	"github.com/tetratelabs/wazero/api"

	"parley/host/guest/internal/compute"
	"parley/sdk/abi"
)

// computeRun runs an operation for the guest. Like the guest's own code it is bounded by fuel and time, and not by the limit of host calls.
func computeRun(in *instance, mem api.Memory, stack []uint64) int64 {
	in.hostCalls--
	a := args{in: in, mem: mem, rest: stack}
	operation, params, input := a.name(), a.view(), a.view()
	in.computed = nil
	if a.err != 0 {
		return int64(a.err)
	}
	result, err := compute.Run(compute.Caller{
		Pay: func(units int) { in.pay(units * bytesPerUnit) },
		Random: readerFunc(func(b []byte) (int, error) {
			in.needRandom()
			return len(b), in.randomize(b)
		}),
		MaxResult: int(min(in.plugin.opts.Limits.Memory, math.MaxInt32)),
	}, operation, params, input)
	if err == nil {
		in.computed = result
		return 0
	}
	in.computed, in.said = []byte(err.Error()), in.redact(err.Error())
	if failure, ok := errors.AsType[*compute.Error](err); ok {
		return int64(failure.Code)
	}
	return int64(abi.ErrInvalid)
}

// computeRead returns the result or the error of the last operation. The host drops it once the guest has it, because it can be as large as the
// guest's memory.
func computeRead(in *instance, mem api.Memory, stack []uint64) int64 {
	in.hostCalls--
	a := args{in: in, mem: mem, rest: stack}
	buf := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	n := fill(in, buf, in.computed)
	if n <= int64(len(buf)) {
		in.computed = nil
	}
	return n
}
