// Package placement lets hosts divide their queues without a coordinator. For each queue they rank themselves by a rendezvous hash. The first acts on
// a wake-up at once, and the others only if work still waits a moment later. That is only advice: the broker's locks decide, so hosts that
// disagree, or that take no part, cost time and memory but nothing else.
package placement

import (
	"context"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const (
	renewEvery = time.Second
	peerTTL    = 3 * time.Second
	callLimit  = time.Second

	// Provers is how many hosts try a version of a plugin that they have not loaded.
	Provers = 2

	// fullGroup has the hosts on which some plugin waits for memory. No other group has that name, since groupOf writes no hyphen.
	fullGroup = "no-room"
)

// Store is the broker's part.
type Store interface {
	// RenewPeer lists a text for ttl, or removes it if that is 0, and returns all that are listed.
	RenewPeer(ctx context.Context, peer string, ttl time.Duration) ([]string, error)
	// Backlog reports whether a queue is awake, which it is until a reader finds nothing that it may take, and whether messages are ready.
	Backlog(ctx context.Context, queue string) (isAwake, hasReady bool, err error)
	// WorkingHosts counts the hosts that hold workers of a queue.
	WorkingHosts(ctx context.Context, queue string) (int, error)
}

// Template is a plugin template that a host serves.
type Template struct {
	Name       string
	MaxReaders int
	// MaxReadersOf, if set, returns that of one plugin, whose plan may override it.
	MaxReadersOf func(plugin string) int
}

// Placement is one host's view. Until it has joined, it ranks first for every queue. It is safe for concurrent use.
type Placement struct {
	store  Store
	waker  model.Waker
	name   string
	checks chan struct{} // semaphore

	mu        sync.Mutex // guards everything below
	hasJoined bool       // and has not left
	isFull    bool
	wokenAt   map[string]time.Time // has each queue of the config file
	fileGroup string
	templates []Template
	loaded    map[string]bool     // of the templates' plugins
	peers     map[string][]uint64 // the hashed names of the other hosts, by group
}

// New returns the placement of the host with that name.
func New(name string, store Store, waker model.Waker) *Placement {
	return &Placement{store: store, waker: waker, name: name, checks: make(chan struct{}, checksAtOnce), loaded: map[string]bool{}}
}

// Serve says what the host runs. For its config file's queues it is ranked among the hosts that have the same, and for a template's plugins
// among those that have the template.
func (p *Placement) Serve(queues []string, templates []Template) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wokenAt, p.templates = make(map[string]time.Time, len(queues)), templates
	p.fileGroup = groupOf("queues\n" + strings.Join(slices.Sorted(slices.Values(queues)), "\n"))
	for _, queue := range queues {
		p.wokenAt[queue] = time.Time{}
	}
}

// SetLoaded says whether the host has a template's plugin in its memory.
func (p *Placement) SetLoaded(plugin string, isLoaded bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.loaded, plugin)
	if isLoaded {
		p.loaded[plugin] = true
	}
}

// SetFull says whether a plugin waits for room in the host's memory. Another host then tries new versions too.
func (p *Placement) SetFull(isFull bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.isFull = isFull
}

// Join lists the host, and learns of the others.
func (p *Placement) Join(ctx context.Context) {
	p.mu.Lock()
	p.hasJoined = true
	p.mu.Unlock()
	p.renew(ctx, peerTTL)
}

// Run keeps a host that has joined listed until ctx ends, which is when its drain begins.
func (p *Placement) Run(ctx context.Context) {
	tick := time.NewTicker(renewEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			p.renew(ctx, peerTTL)
		case <-ctx.Done():
			p.renew(context.WithoutCancel(ctx), 0)
			return
		}
	}
}

// renew lists the host as its groups, joined by commas, and after a space its name. After a failure, the last view stands.
func (p *Placement) renew(ctx context.Context, ttl time.Duration) {
	p.mu.Lock()
	groups, hasJoined := []string{p.fileGroup}, p.hasJoined
	for _, t := range p.templates {
		groups = append(groups, groupOf(t.Name))
	}
	if p.isFull {
		groups = append(groups, fullGroup)
	}
	p.hasJoined = hasJoined && ttl > 0
	p.mu.Unlock()
	if !hasJoined {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	listed, err := p.store.RenewPeer(ctx, strings.Join(groups, ",")+" "+p.name, ttl)
	if err != nil { // the heartbeat warns of an outage
		return
	}
	peers := map[string][]uint64{}
	for _, peer := range listed {
		groups, name, _ := strings.Cut(peer, " ")
		for group := range strings.SplitSeq(groups, ",") {
			if name != p.name && !slices.Contains(peers[group], hash(name)) { // after a reload, a host is listed twice for a moment
				peers[group] = append(peers[group], hash(name))
			}
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peers = peers
}

// Proves reports whether the host should try a new version of a plugin that it has not loaded. It first asks which hosts are live.
func (p *Placement) Proves(ctx context.Context, plugin string) bool {
	p.renew(ctx, peerTTL)
	p.mu.Lock()
	defer p.mu.Unlock()
	withRoom := slices.DeleteFunc(slices.Clone(p.peers[groupOf(p.templateOf(plugin).Name)]), func(peer uint64) bool {
		return slices.Contains(p.peers[fullGroup], peer)
	})
	return p.rankAmong(withRoom, plugin) < Provers
}

// templateOf returns one without a name if none matches. The caller holds mu.
func (p *Placement) templateOf(plugin string) Template {
	for _, t := range p.templates {
		if (broker.PluginTemplate{Name: t.Name}).Matches(plugin) {
			if t.MaxReadersOf != nil {
				t.MaxReaders = t.MaxReadersOf(plugin)
			}
			return t
		}
	}
	return Template{}
}

// rank counts the hosts of a group that come before this one for a queue. The caller holds mu.
func (p *Placement) rank(group, queue string) int { return p.rankAmong(p.peers[group], queue) }

func (p *Placement) rankAmong(peers []uint64, queue string) (rank int) {
	ofQueue := hash(queue)
	own := mix(hash(p.name) ^ ofQueue)
	for _, peer := range peers {
		if mix(peer^ofQueue) > own {
			rank++
		}
	}
	return rank
}

func groupOf(text string) string { return strconv.FormatUint(hash(text), 36) }

// hash must stay the same in all releases, or their hosts would disagree during an upgrade.
func hash(text string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(text)) // it cannot fail
	return mix(h.Sum64())
}

// mix is the finalizer of SplitMix64. Without it, similar names would get similar ranks.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
