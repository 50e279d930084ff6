package catalog

import (
	"context"
	"sync"
	"time"
	"uuid"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// Endpoints caches the immutable fields of recently seen conversation endpoints, so that a delivery needs no lookup for them.
type Endpoints struct {
	conn *conn.Client
	dir  *Directory

	mu      sync.RWMutex // guards the maps
	seen    map[string]*record.Endpoint
	unbegun map[string]bool // handles from NewHandle whose BEGIN has not left this process
}

// NewEndpoints returns an empty cache that asks the server of conn for what it lacks.
func NewEndpoints(conn *conn.Client, dir *Directory) *Endpoints {
	return &Endpoints{conn: conn, dir: dir}
}

// maxSeen is how many endpoints are kept.
const maxSeen = 50_000

// Seen returns a cached endpoint, or nil.
func (es *Endpoints) Seen(handle string) *record.Endpoint {
	es.mu.RLock()
	defer es.mu.RUnlock()
	return es.seen[handle]
}

// Note caches an endpoint that the server returned.
func (es *Endpoints) Note(handle string, e *record.Endpoint) {
	es.mu.Lock()
	defer es.mu.Unlock()
	if es.seen == nil || len(es.seen) >= maxSeen {
		es.seen = map[string]*record.Endpoint{}
	}
	es.seen[handle] = e
}

// EndpointInfo returns the immutable fields of the endpoints of handles, which all belong to the queue at prefix. It fetches cache
// misses from the server, with limit as the timeout. Endpoints that do not exist are omitted.
func (es *Endpoints) EndpointInfo(ctx context.Context, prefix string, handles []string, limit time.Duration) (map[string]*record.Endpoint, error) {
	out := make(map[string]*record.Endpoint, len(handles))
	var missing []string
	for _, h := range handles {
		if _, seen := out[h]; seen {
			continue
		}
		e := es.Seen(h)
		if e == nil {
			missing = append(missing, h)
		}
		out[h] = e
	}
	if len(missing) == 0 {
		return out, nil
	}
	var v []any
	err := server.Patiently(ctx, limit, server.Infrastructure, func(ctx context.Context) (err error) {
		v, err = es.conn.HashFields(ctx, prefix+"ep", missing)
		return err
	})
	if err != nil {
		return nil, es.conn.Fault("read endpoints", err)
	}
	for i, h := range missing {
		if s, ok := v[i].(string); ok {
			if e := record.ParseEndpoint(s); e != nil {
				es.Note(h, e)
				out[h] = e
				continue
			}
		}
		delete(out, h)
	}
	return out, nil
}

// FarHandle computes the target's handle from the initiator's, when the target's service exists.
func (es *Endpoints) FarHandle(service, handle string) string {
	known := es.dir.Now()
	s, ok := known.services[service]
	if !ok {
		return ""
	}
	return record.Handle(known.NumberOf(s.Queue), handle, record.Target)
}

// NewHandle implements model.Readers: <queue number>-xxxx-4xxx-…, see lazy/dialog.lua.
func (es *Endpoints) NewHandle(path string) (string, error) {
	queue := broker.ParsePath(path).Entity
	e, ok := es.dir.Now().Queue(queue)
	if !ok {
		return "", es.dir.NotFound(broker.ErrUnknownEntity, broker.KindQueue, queue)
	}
	handle := e.Number + uuid.NewV4().String()[8:]
	es.mu.Lock()
	defer es.mu.Unlock()
	if es.unbegun == nil || len(es.unbegun) >= maxSeen { // attempts that roll back leave theirs
		es.unbegun = map[string]bool{}
	}
	es.unbegun[handle] = true
	return handle, nil
}

// IsUnbegun reports whether the server cannot have an endpoint yet, so that asking for it would waste a round trip.
func (es *Endpoints) IsUnbegun(handle string) bool {
	es.mu.RLock()
	defer es.mu.RUnlock()
	return es.unbegun[handle]
}

// NoteBegin records that the BEGIN of a handle is on its way to the server.
func (es *Endpoints) NoteBegin(handle string) {
	es.mu.Lock()
	defer es.mu.Unlock()
	delete(es.unbegun, handle)
}
