package server

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/internal/system/sleep"
)

const (
	// ReplicaWait is how long one WAIT for the replicas of a master lasts.
	ReplicaWait = 250 * time.Millisecond
	// longestPause outlasts a Sentinel failover, in which the old master takes writes for up to 3 s after its replica has left.
	longestPause = 4250 * time.Millisecond

	probeEvery = 2 * time.Second
	// A replica is awaited if it answers within nearLatency, which leaves out those in another region.
	nearLatency = 20 * time.Millisecond
	// lateProbes is how many probes in a row must fail before a connected replica counts as distant.
	lateProbes = 3
	// A replica reports every second, so a greater lag in seconds means that it has stalled.
	healthyLag = 2
)

// advanceOffset gives a WAIT on the same connection a write to wait for, and leaves nothing. With the DEL first, a full Redis runs it too.
const advanceOffset = `local key = KEYS[1] .. ':probe'
redis.call('DEL', key)
redis.call('SET', key, '')
return redis.call('DEL', key)`

// Replicas remembers how many replicas have lately followed each master, so that calls can wait for them without a setting. A replica that
// stops confirming may have been promoted, and then the old master's writes are lost. So calls first ask Awaited and WAIT for that many.
// One that too few confirm calls Pause, and is repeated. The pause ends when the replicas are back, another server is the master, or
// longestPause has passed; then fewer are awaited.
type Replicas struct {
	server *Server
	life   context.Context
	onLoss func(server string, wanted, confirmed int)

	mu      sync.Mutex         // guards masters and their fields
	masters map[string]*master // by their names in HomeOf
}

type master struct {
	runID   string        // "" without INFO
	awaited int           // replicas that calls wait for
	near    int           // replicas that were measured to answer within nearLatency
	late    int           // probes in a row in which a connected replica did not
	key     string        // of the latest call. A client without calls has none, and measures nothing
	pause   chan struct{} // closed when the pause ends; nil outside one
}

// WatchReplicas learns of each master's replicas now, and again until life ends. onLoss is called when a pause ends without them.
func (s *Server) WatchReplicas(ctx, life context.Context, onLoss func(server string, wanted, confirmed int)) *Replicas {
	r := &Replicas{server: s, life: life, onLoss: onLoss, masters: map[string]*master{}}
	if s.Emulated() || s.noWait.Load() {
		return r
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	r.probeAll(ctx)
	if m := r.masters[""]; m != nil && s.opt.Line != nil && s.opt.Line.isFailingOver(ctx) {
		m.awaited++ // the promoted replica may have left before this client could see it
	}
	go func() {
		for sleep.For(life, probeEvery) {
			r.probeAll(life)
		}
	}()
	return r
}

func (r *Replicas) probeAll(ctx context.Context) {
	_ = eachMaster(ctx, r.server, func(ctx context.Context, node *redis.Client) error { // calls report a master that is away
		name := ""
		if r.server.cluster {
			name = node.Options().Addr
		}
		r.probe(ctx, name, node)
		return nil
	})
}

// probe awaits the replicas of a new master on trust, and later ones once they are measured. It gives up only those that are connected
// and distant, since one that is gone may have been promoted.
func (r *Replicas) probe(ctx context.Context, name string, node Client) {
	m, connected, err := r.identify(ctx, name, node)
	if err != nil {
		return
	}
	r.mu.Lock()
	if m.key == "" {
		m.awaited = max(m.awaited, connected)
	}
	key, near := m.key, m.near
	r.mu.Unlock()
	if key == "" || near >= connected {
		return
	}
	for near < connected && r.areNear(ctx, node, key, near+1) {
		near++
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	m.near, m.awaited = near, max(m.awaited, near)
	m.late++
	if near == connected || connected < m.awaited {
		m.late = 0
	} else if m.late >= lateProbes && m.pause == nil {
		if m.late == lateProbes {
			r.server.Log("a replica answers too slowly to be awaited, so a failover to it can lose sends", "server", cmp.Or(name, r.server.URL()), "limit", nearLatency)
		}
		m.awaited = near
	}
}

// identify returns the state of the server that is now the master of that name, and how many healthy replicas are connected to it.
func (r *Replicas) identify(ctx context.Context, name string, node Client) (m *master, connected int, err error) {
	r.mu.Lock()
	m = r.masters[name]
	near := 0
	if m != nil {
		near = m.near
	}
	r.mu.Unlock()
	runID, connected, err := r.connectedReplicas(ctx, node, near+1)
	if err != nil {
		return nil, 0, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	m = r.masters[name]
	if m != nil && m.runID == runID {
		return m, connected, nil
	}
	if m != nil && m.awaited > 0 && !r.server.cluster && r.server.opt.Line != nil {
		r.server.opt.Line.conns.leave() // some may still lead to the old master
	}
	m = &master{runID: runID, awaited: connected}
	r.masters[name] = m
	return m, connected, nil
}

// connectedReplicas asks INFO. Without it, or behind a proxy whose INFO is that of any shard, it counts up to most with WAIT.
func (r *Replicas) connectedReplicas(ctx context.Context, node Client, most int) (runID string, connected int, err error) {
	if r.server.noInfo.Load() || r.server.sharded && !r.server.cluster {
		connected, err = node.Do(ctx, "wait", most, nearLatency.Milliseconds()).Int()
		return "", connected, err
	}
	text, err := node.Do(ctx, "info", "server", "replication").Text()
	info := parseInfo(text)
	for i := range max(0, number(info["connected_slaves"])) {
		replica := info["slave"+strconv.FormatInt(i, 10)]
		if _, lag, _ := strings.Cut(replica, "lag="); strings.Contains(replica, "state=online") && number(strings.Split(lag, ",")[0]) <= healthyLag {
			connected++
		}
	}
	if connected > 0 && node.Do(ctx, "wait", 0, 1).Err() != nil { // a proxy may lack the command that its server has
		connected = 0
	}
	return info["run_id"], connected, err
}

// areNear is timed here, because an idle Redis ends a WAIT up to 100 ms late.
func (r *Replicas) areNear(ctx context.Context, node Client, key string, replicas int) bool {
	began := time.Now()
	if node.Ping(ctx).Err() != nil {
		return false
	}
	roundTrip := time.Since(began)
	confirmed, _ := r.confirm(ctx, node, key, replicas, nearLatency)
	return confirmed >= replicas && time.Since(began) <= 2*roundTrip+nearLatency
}

// confirm returns how many replicas acknowledge a new write in time.
func (r *Replicas) confirm(ctx context.Context, node redis.Cmdable, key string, replicas int, timeout time.Duration) (int, error) {
	pipe := node.Pipeline()
	pipe.Eval(ctx, advanceOffset, r.server.ScriptKeys(key))
	wait := pipe.Do(ctx, "wait", replicas, timeout.Milliseconds())
	if _, err := pipe.Exec(ctx); err != nil {
		return 0, err
	}
	return wait.Int()
}

// Awaited returns how many replicas a call on key waits for, once their master is not paused.
func (r *Replicas) Awaited(ctx context.Context, key string) (int, error) {
	for {
		name := r.server.HomeOf(ctx, key)
		r.mu.Lock()
		m := r.masters[name]
		if m == nil {
			r.mu.Unlock()
			return 0, nil
		}
		m.key = key
		awaited, pause := m.awaited, m.pause
		r.mu.Unlock()
		if pause == nil {
			return awaited, nil
		}
		select {
		case <-pause:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

// Pause holds back the calls to the master of key, because a call that began then was confirmed by too few replicas.
func (r *Replicas) Pause(ctx context.Context, key string, confirmed int, began time.Time) {
	name, node, err := r.server.ClockNode(ctx, key)
	r.mu.Lock()
	defer r.mu.Unlock()
	m := r.masters[name]
	if err != nil || m == nil || m.pause != nil || confirmed >= m.awaited {
		return
	}
	m.pause = make(chan struct{})
	go func(wanted int) {
		r.awaitReplicas(name, node, m, key, wanted, began.Add(longestPause))
		r.mu.Lock()
		defer r.mu.Unlock()
		close(m.pause)
		m.pause = nil
	}(m.awaited)
}

// awaitReplicas makes the only calls that wait in Redis during a pause. It leaves an outage to the retries of the paused calls.
func (r *Replicas) awaitReplicas(name string, node Client, m *master, key string, wanted int, deadline time.Time) {
	for {
		if now, _, err := r.identify(r.life, name, node); err == nil && now != m {
			return
		}
		confirmed, err := r.confirm(r.life, node, key, wanted, ReplicaWait)
		if confirmed >= wanted || Infrastructure(err) {
			return
		}
		if err == nil && time.Now().Before(deadline) {
			continue
		}
		r.mu.Lock()
		m.awaited, m.near = confirmed, min(m.near, confirmed)
		r.mu.Unlock()
		if err == nil {
			r.onLoss(name, wanted, confirmed)
		}
		return
	}
}
