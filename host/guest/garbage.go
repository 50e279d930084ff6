package guest

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"sync"

	"parley/host"
)

// Linear memory never shrinks, and what earlier attempts left in it counts towards limits.memory. These rules keep that from failing an attempt.

const (
	// collectorPercent is the part of its free memory that a Go guest's collector aims to stay in. The rest is for fragmentation, and for what is
	// allocated during a collection.
	collectorPercent = 75
	// An instance is worn once attempts have grown it by this fraction of its limit.
	wornShare = 16
	// maxSecondChances bounds the messages that wait for an instance that is not worn.
	maxSecondChances = 1024
)

// isGoModule looks for the custom section that Go's linker writes first.
func isGoModule(wasm []byte) bool {
	return bytes.Contains(wasm[:min(len(wasm), 32)], []byte("go:buildid"))
}

// collectorLimit returns the value of GOMEMLIMIT, which does not count a module's static data.
func (p *Plugin) collectorLimit() string {
	free := p.opts.Limits.Memory - int64(p.info.Memory.Min)*pageSize
	return strconv.FormatInt(free/100*collectorPercent, 10)
}

// ordinaryMemory is what an instance should stay within in the long run. The default limit is higher, for the occasional large file.
func (o *Options) ordinaryMemory() int64 { return cmp.Or(o.stated.Memory, smallMemory) }

// hasDeepStack reports whether an attempt has left a call stack that is too large to keep. Linear memory is no such reason: growth may be a
// cache, and the budget closes instances when their memory is needed.
func (in *instance) hasDeepStack() bool { return in.calls.IsValid() && in.calls.Len() > maxKeptStack }

func (in *instance) isWorn() bool {
	return in.memory.counted-in.startMemory > in.plugin.opts.Limits.Memory/wornShare
}

// secondChances lists the latest messages that were released because they ran out of memory on a worn instance, or were rejected by one that had
// failed before (warm.go). They get no such instance again, so a bad message does fail.
type secondChances struct {
	mu   sync.Mutex
	uids []string
}

func (s *secondChances) add(inv *host.Invocation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.uids = append(s.uids[max(len(s.uids)+1-maxSecondChances, 0):], inv.Unit.Messages[0].UID(inv.Queue))
}

func (s *secondChances) has(inv *host.Invocation) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.uids) > 0 && slices.Contains(s.uids, inv.Unit.Messages[0].UID(inv.Queue))
}
