package memoryshare

import (
	"sync"
	"time"
)

// pendingLife bounds the bytes of a reader that has ended without settling them.
const pendingLife = time.Minute

// pending is what finished attempts will add to Redis once their readers settle them.
type pending struct {
	mu    sync.Mutex
	bytes map[holder]pendingBytes
}

type holder struct {
	plugin string
	reader any // nil while an attempt waits for a check, so that its reader's turns do not take it for settled
}

type pendingBytes struct {
	count   int64
	changed time.Time
}

func (p *pending) add(h holder, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if sum := p.bytes[h].count + bytes; sum > 0 {
		p.bytes[h] = pendingBytes{sum, time.Now()}
	} else {
		delete(p.bytes, h)
	}
}

func (p *pending) of(h holder) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.bytes[h].count
}

func (p *pending) byPlugin() (all map[string]int64, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	all = map[string]int64{}
	for h, bytes := range p.bytes {
		if time.Since(bytes.changed) > pendingLife {
			delete(p.bytes, h)
			continue
		}
		all[h.plugin] += bytes.count
		total += bytes.count
	}
	return all, total
}
