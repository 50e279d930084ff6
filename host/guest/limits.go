package guest

import (
	"cmp"
	"fmt"
	"time"

	"parley/internal/runner/outbound"
)

// Limits bounds one attempt of a plugin. Zero fields have the default; only Fuel has none. Reaching a limit causes a
// rollback whose outcome reason names it, except that Output is truncated.
type Limits struct {
	Memory      int64         // linear memory, in bytes; rounded down to pages of 64 KiB
	Time        time.Duration // wall time
	Fuel        uint64        // work units as counted by package meter; 0: not limited
	Output      int           // bytes kept of each of stdout, stderr and log; the last ones
	Reply       int           // bytes of the reply of a WASI command
	Effects     int           // staged effects
	EffectBytes int           // bytes of bodies, properties and values in the staged effects
	HostCalls   int           // calls of functions of parley_v1

	HTTP outbound.Limits // a call beyond them fails with an error code; zero fields stay zero, see outbound.PluginRules

	// A call that would exceed one of these fails with ENOSPC.
	TmpBytes int64 // total size of the files that it writes
	TmpFiles int   // files and folders that it creates
}

// DefaultLimits are the limits of a plugin that sets none. A small Budget lowers Memory and TmpBytes.
var DefaultLimits = Limits{
	Memory:      512 << 20,
	Time:        5 * time.Minute,
	Output:      64 << 10,
	Reply:       256 << 10,
	Effects:     1000,
	EffectBytes: 4 << 20,
	HostCalls:   10_000_000,
	TmpBytes:    256 << 20,
	TmpFiles:    10_000,
}

const (
	// smallMemory is enough for a plugin that handles no large file.
	smallMemory = 64 << 20
	// defaultStartTime is less than an attempt's, because a host's start and a deploy wait for a module that hangs.
	defaultStartTime = 30 * time.Second
)

// within sets the sizes that l leaves open so that one attempt fits the budget, which may be nil.
func (l Limits) within(b *Budget) Limits {
	if b != nil && !b.IsDefault {
		l.Memory = cmp.Or(l.Memory, min(max(b.limit/2, smallMemory), DefaultLimits.Memory))
		l.TmpBytes = cmp.Or(l.TmpBytes, min(max(b.limit/4, smallMemory), DefaultLimits.TmpBytes))
	}
	return l
}

const pageSize = 64 << 10

// maxMemory is what a 32-bit linear memory can have.
const maxMemory = 65_536 * pageSize

func (l Limits) withDefaults() Limits {
	d := DefaultLimits
	return Limits{
		Memory:      cmp.Or(l.Memory, d.Memory),
		Time:        cmp.Or(l.Time, d.Time),
		Fuel:        l.Fuel,
		Output:      cmp.Or(l.Output, d.Output),
		Reply:       cmp.Or(l.Reply, d.Reply),
		Effects:     cmp.Or(l.Effects, d.Effects),
		EffectBytes: cmp.Or(l.EffectBytes, d.EffectBytes),
		HostCalls:   cmp.Or(l.HostCalls, d.HostCalls),
		HTTP:        l.HTTP,
		TmpBytes:    cmp.Or(l.TmpBytes, d.TmpBytes),
		TmpFiles:    cmp.Or(l.TmpFiles, d.TmpFiles),
	}
}

// MaxFuel is the greatest limit of fuel.
const MaxFuel = 1 << 62

// check rejects limits that no module can run under.
func (l Limits) check() error {
	switch {
	case l.Memory < pageSize || l.Memory > maxMemory:
		return fmt.Errorf("limits.memory is %d bytes: it must be 64 KiB to 4 GiB", l.Memory)
	case l.Time < time.Millisecond:
		return fmt.Errorf("limits.time is %v: it must be at least 1 ms", l.Time)
	case l.Fuel > MaxFuel:
		return fmt.Errorf("limits.fuel is %d: it must be at most %d", l.Fuel, uint64(MaxFuel))
	case l.Output < 0 || l.Reply < 0 || l.Effects < 0 || l.EffectBytes < 0 || l.HostCalls < 0:
		return fmt.Errorf("limits.output, reply, effects, effect_bytes and host_calls must not be negative")
	case l.TmpBytes < 0 || l.TmpFiles < 0:
		return fmt.Errorf("limits.tmp_bytes and tmp_files must not be negative")
	case min(l.HTTP.Calls, l.HTTP.Open, l.HTTP.Request, l.HTTP.Response) < 0 || l.HTTP.Time < 0:
		return fmt.Errorf("limits.http_calls, http_open, http_request, http_response and http_time must not be negative")
	case l.HTTP.Time > l.Time:
		return fmt.Errorf("limits.http_time is %v, but the whole attempt ends after %v: raise limits.time too", l.HTTP.Time, l.Time)
	}
	return nil
}

func (l Limits) pages() uint32 { return uint32(l.Memory / pageSize) }
