package guest

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"

	"parley/internal/system/cgroup"
)

// Defaults of Options.CompileMemory and CompileTime. They admit a Go module of the greatest size.
const (
	defaultCompileMemory = 4 << 30
	defaultCompileTime   = 10 * time.Minute
)

// ErrCompileLimit matches the error for a valid module that this host has too little memory or time to compile or load.
var ErrCompileLimit = errors.New("compile limit exceeded")

// limitError marks an error as ErrCompileLimit, and keeps its text.
type limitError struct{ error }

func (e limitError) Unwrap() []error { return []error{e.error, ErrCompileLimit} }

// fileSystem has the cgroup files. Tests replace it.
var fileSystem fs.FS = os.DirFS("/")

// containerReserve is the part of a container's memory that compilation leaves to running attempts.
const containerReserve = 16 << 20

// headroom is the memory that one limit leaves for a compilation.
type headroom struct {
	name        string // of the limit
	limit, used int64  // a limit of 0 is none
}

func containerHeadroom() headroom {
	limit, used := cgroup.Memory(fileSystem)
	return headroom{"the container's memory limit", limit, used + containerReserve}
}

func (o *Options) compileHeadroom() headroom {
	return headroom{name: "host.compile_memory", limit: cmp.Or(o.CompileMemory, defaultCompileMemory)}
}

// processHeadroom is how much this process itself may grow.
func (o *Options) processHeadroom() headroom {
	container, b := containerHeadroom(), o.Budget
	if b == nil || b.IsDefault || b.limit == container.limit {
		return container
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sampledAt = 0
	// Instances do not count, because the budget closes them to make room.
	return tighter(container, headroom{"host.memory_budget", b.limit, b.overhead()})
}

func tighter(a, b headroom) headroom {
	if b.free() < a.free() {
		return b
	}
	return a
}

func (h headroom) free() int64 {
	if h.limit == 0 {
		return math.MaxInt64
	}
	return h.limit - h.used
}

// require returns an error unless need bytes are free. The advice is rounded, so that a retry usually fails with the same text and is not logged again.
func (h headroom) require(activity string, need int64) error {
	if need <= h.free() {
		return nil
	}
	const step = 128 << 20
	advice := (h.used + need + step - 1) / step * step
	return limitError{fmt.Errorf("%s it needs about %d MiB of memory: raise %s from %d MiB to at least %d MiB",
		activity, need>>20, h.name, h.limit>>20, advice>>20)}
}

// exhausted is the error for a compilation that was stopped at the limit.
func (h headroom) exhausted(estimate int64) error {
	return limitError{fmt.Errorf("compiling it was stopped at %s of %d MiB: raise that; it was estimated to need %d MiB free",
		h.name, h.limit>>20, estimate>>20)}
}

func (o *Options) compileTime() time.Duration { return cmp.Or(o.CompileTime, defaultCompileTime) }

// requireTime returns an error if the estimated CPU time exceeds the limit.
func (o *Options) requireTime(need time.Duration) error {
	if need <= o.compileTime() {
		return nil
	}
	return limitError{fmt.Errorf("compiling it needs about %.0f s of CPU time: raise host.compile_time from %v", math.Ceil(need.Seconds()), o.compileTime())}
}
