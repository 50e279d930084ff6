package wake

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/system/sleep"
)

// Hub is a Broker's single pub/sub subscription, for the wake-ups, due times and event notifications of all queues of the
// namespace. It starts with the first listener and runs until the Broker is closed.
type Hub struct {
	conn   *conn.Client
	on     Hooks
	mu     sync.Mutex // guards everything below
	sub    server.Subscription
	chans  map[chan struct{}]string // waiting receivers → the key prefix they wait for
	wakes  map[int]func(prefix string)
	plugs  map[int]func(plugin string)
	notes  map[int]func(prefix string) // of dead letters without an attempt
	hosts  map[int]func(words string)  // of a roll call
	jobs   map[jobName][]chan struct{}
	news   map[int]func() // called when an event was written, or may have been
	newsN  uint64         // number of event notifications so far
	nextID int
	closed bool
	stop   chan struct{} // closed when the hub is closed
	onPong func()        // set by tests before the first subscription
	ready  bool          // the subscription is established
	done   chan struct{}
	polled chan struct{} // closed and replaced at each poll
}

// Hooks are the client's own callbacks for the hub's notifications, independent of other listeners.
type Hooks struct {
	Lost    func()                        // notifications may have been missed, and the new subscription may be on another server
	Due     func(prefix string, ms int64) // something of prefix is due at ms
	Woken   func(prefix string)           // something became deliverable there
	Defined func()                        // the definitions have changed
}

// New returns a hub that subscribes when somebody first listens.
func New(conn *conn.Client, on Hooks) *Hub {
	return &Hub{conn: conn, on: on, chans: map[chan struct{}]string{}, wakes: map[int]func(string){}, news: map[int]func(){}, jobs: map[jobName][]chan struct{}{}, plugs: map[int]func(string){}, notes: map[int]func(string){}, hosts: map[int]func(string){}, stop: make(chan struct{}), polled: make(chan struct{})}
}

// Watch returns a channel that is signalled by each wake-up for prefix, and a function that unregisters it.
func (h *Hub) Watch(prefix string) (<-chan struct{}, func()) {
	ch := make(chan struct{}, 1)
	h.mu.Lock()
	h.chans[ch] = prefix
	h.start()
	h.mu.Unlock()
	return ch, func() {
		h.mu.Lock()
		delete(h.chans, ch)
		h.mu.Unlock()
	}
}

// listenAmong adds f to the listeners in all, and calls it with "" once the subscription is established.
func (h *Hub) listenAmong(all map[int]func(string), f func(string)) (stop func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ready { // a new listener cannot know what it missed
		go f("")
	}
	return h.register(all, f)
}

// register adds f to the listeners in all, and opens the subscription. The caller holds h.mu.
func (h *Hub) register[F any](all map[int]F, f F) (stop func()) {
	h.nextID++
	id := h.nextID
	all[id] = f
	h.start()
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(all, id)
	}
}

func (h *Hub) tellAmong(all map[int]func(string), words string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range all {
		f(words)
	}
}

// Begin opens the subscription, unless it was opened.
func (h *Hub) Begin() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.start()
}

// start is Begin with h.mu held.
func (h *Hub) start() {
	if h.sub != nil || h.closed {
		return
	}
	h.sub = h.conn.Subscribe(context.Background())
	h.done = make(chan struct{})
	go h.loop(h.sub, h.done)
	go h.poll()
}

// hubSilence is how long a subscription may be silent before it is pinged, and then again before it is replaced: a dead connection
// looks like an idle one.
const hubSilence = 1500 * time.Millisecond

// loop reads the subscription without go-redis's channel, which saves a goroutine switch per wake-up. It logs once when
// wake-ups are lost and once when they resume, and then wakes all listeners.
func (h *Hub) loop(sub server.Subscription, done chan struct{}) {
	defer close(done)
	lost, said, asked := true, false, false
	for {
		m, err := sub.ReceiveTimeout(context.Background(), hubSilence)
		if h.isClosed() {
			return
		}
		if isTimeout(err) && !asked && !lost {
			if err = sub.Ping(context.Background()); err == nil {
				asked = true
				continue
			}
		}
		if h.conn.WasLeft(err) { // no failure: go-redis subscribes on a new connection, and its confirmation wakes everything
			lost, asked = true, false
			continue
		}
		if err != nil {
			h.conn.NoticeDenial(err)
			if !said {
				said = true
				h.conn.Log("wake-ups are lost: the subscription is silent or broken; it is made again", "error", err)
			}
			lost, asked = true, false
			if sub = h.again(sub); sub == nil {
				return
			}
			continue
		}
		asked = false
		switch m := m.(type) {
		case *redis.Subscription:
			if lost {
				h.on.Lost()
				if said {
					h.conn.Log("wake-ups come again")
				}
				said = false
				h.up()
				h.tell("")
			}
			lost = false
		case *redis.Pong:
			if h.onPong != nil {
				h.onPong()
			}
		case *redis.Message:
			h.message(m.Payload)
		}
	}
}

// again replaces a subscription after a pause; nil when the hub was closed.
func (h *Hub) again(old server.Subscription) server.Subscription {
	_ = old.Close()
	select {
	case <-h.stop:
		return nil
	case <-time.After(100 * time.Millisecond):
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil
	}
	h.ready = false
	h.sub = h.conn.Subscribe(context.Background())
	return h.sub
}

func isTimeout(err error) bool {
	var ne net.Error
	return errors.As(err, &ne) && ne.Timeout()
}

func (h *Hub) up() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ready = true
}

func (h *Hub) isClosed() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.closed
}

func (h *Hub) message(p string) {
	kind, rest, _ := strings.Cut(p, " ")
	switch kind {
	case "w":
		h.on.Woken(rest)
		h.tell(rest)
	case "d":
		ms, prefix, _ := strings.Cut(rest, " ")
		if n, err := strconv.ParseInt(ms, 10, 64); err == nil {
			h.on.Due(prefix, n)
		}
	case "e":
		h.tellNews()
	case "j":
		h.tellJobs(rest)
	case "v":
		h.on.Defined()
	case "p":
		h.tellAmong(h.plugs, rest)
	case "u":
		h.tellAmong(h.notes, rest)
	case "h":
		h.tellAmong(h.hosts, rest)
	}
}

// HintDue tells only this client that prefix has work due at ms, as a script's notification would tell all clients.
func (h *Hub) HintDue(prefix string, ms int64) { h.on.Due(prefix, ms) }

// ListenNews calls f when an event was written to any queue, and when that may have been missed.
func (h *Hub) ListenNews(f func()) (stop func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.register(h.news, f)
}

// NewsSoFar returns how many event notifications, including possibly missed ones, this client has had.
func (h *Hub) NewsSoFar() uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.newsN
}

func (h *Hub) tellNews() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.newsN++
	for _, f := range h.news {
		f()
	}
}

func (h *Hub) tell(prefix string) {
	if prefix == "" {
		h.tellNews()
		h.tellAmong(h.plugs, "")
		h.tellAllJobs()
		h.tellAmong(h.notes, "")
		h.tellAmong(h.hosts, "")
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for ch, p := range h.chans {
		if prefix == "" || p == prefix {
			sleep.Wake(ch)
		}
	}
	for _, f := range h.wakes {
		f(prefix)
	}
}

// Close ends the subscription.
func (h *Hub) Close() {
	h.mu.Lock()
	if !h.closed {
		h.closed = true
		close(h.stop)
	}
	sub, done := h.sub, h.done
	h.mu.Unlock()
	if sub != nil {
		_ = sub.Close()
		<-done
	}
}

// Serve calls wake with the path of each woken queue or sub-queue, and "" when wake-ups may have been missed, until ctx ends.
func (h *Hub) Serve(ctx context.Context, wake func(queue string)) error {
	stop := h.listenAmong(h.wakes, func(prefix string) {
		if path := h.conn.Keys().PathOf(prefix); prefix == "" || path != "" {
			wake(path)
		}
	})
	defer stop()
	<-ctx.Done()
	return nil
}
