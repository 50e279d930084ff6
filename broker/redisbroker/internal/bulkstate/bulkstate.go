// Package bulkstate stores the progress of bulk actions, so that any client can watch, cancel or resume one. It may use package conn and
// lower layers. It is used by redisbroker.
package bulkstate

import (
	"context"
	"crypto/rand"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// Limits of a namespace's bulk actions.
const (
	maxRunning = 16
	maxOfToken = 4 // running actions per scoped token
	maxKept    = 50
	keptFor    = 7 * 24 * time.Hour
	lease      = 15 * time.Second // without a save for this long, the runner counts as dead
)

const running, cancelling = "running", "cancelling"

// Store has the bulk actions of one namespace.
type Store struct{ conn *conn.Client }

// New returns the store of conn's namespace.
func New(conn *conn.Client) Store { return Store{conn} }

// Actor returns the name under which the changes of ctx are recorded.
func (s Store) Actor(ctx context.Context) string { return s.conn.Actor(ctx) }

// Now returns the time by the clock that leases use. It asks the server: an estimate lags, and an action would miss a job that has just started.
func (s Store) Now(ctx context.Context) (time.Time, error) {
	return s.conn.TimeWithin(ctx, s.conn.Keys().Key(""), -1)
}

// Record is an action as it was last saved.
type Record struct {
	Status string // running, cancelled, interrupted, or what its runner saved last
	Saved  time.Time
	Data   string
}

// NewRunner returns a unique name for one run of an action. scopedToken is the token whose quota it counts towards, or "" for a caller
// without a scope.
func (Store) NewRunner(scopedToken string) string {
	return rand.Text() + "@" + record.Escape(scopedToken)
}

// Claim makes runner the owner of a new action, or with resume of one that has stopped. It reports false if another runner has it.
// The runner comes from NewRunner.
func (s Store) Claim(ctx context.Context, id, runner, data string, resume bool) (bool, error) {
	verb := "start"
	if resume {
		verb = "resume"
	}
	status, err := s.change(ctx, verb, id, runner, running, data)
	switch status {
	case "FULL":
		err = broker.ErrQuota.With("%d bulk actions are already running: wait for one, or cancel it", maxRunning)
	case "TOKEN_FULL":
		err = broker.ErrQuota.With("this token is already running %d bulk actions, the limit for a scoped token: wait for one, or cancel it", maxOfToken)
	}
	return status == running || status == cancelling, err
}

// Save stores the progress and renews the lease. It reports whether the runner must stop, because the action was cancelled, taken over or lost.
func (s Store) Save(ctx context.Context, id, runner, status, data string) (stop bool, err error) {
	now, err := s.change(ctx, "save", id, runner, status, data)
	return err == nil && now != running, err
}

// Cancel asks the runner to stop at its next save.
func (s Store) Cancel(ctx context.Context, id string) error {
	_, err := s.change(ctx, "cancel", id, "", "", "")
	return err
}

// Forget deletes actions. An action is listed only while it has both its state and its record.
func (s Store) Forget(ctx context.Context, ids []string) error {
	if len(ids) == 0 {
		return nil
	}
	pipe, key := s.conn.Redis().Pipeline(), s.conn.Keys().Key("bulk")
	pipe.HDel(ctx, key, ids...)
	pipe.HDel(ctx, key+":records", ids...)
	_, err := pipe.Exec(ctx)
	return s.conn.Fault("delete bulk actions", err)
}

func (s Store) change(ctx context.Context, verb, id, runner, status, data string) (string, error) {
	reply, err := s.conn.RepeatStrings(ctx, "bulk_action", s.conn.Keys().Key("version"),
		s.conn.Now(), verb, id, runner, status, data, lease.Milliseconds(), maxRunning, maxKept, keptFor.Milliseconds(), maxOfToken)
	if err != nil {
		return "", err
	}
	return reply[0], nil
}

// List returns the actions by id.
func (s Store) List(ctx context.Context) (map[string]Record, error) {
	key := s.conn.Keys().Key("bulk")
	now, err := s.Now(ctx)
	if err != nil {
		return nil, err
	}
	// The states are read first, so that an action that has stopped comes with its final counts.
	pipe := s.conn.Redis().Pipeline()
	states, data := pipe.HGetAll(ctx, key), pipe.HGetAll(ctx, key+":records")
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, s.conn.Fault("read bulk actions", err)
	}
	records := map[string]Record{}
	for id, state := range states.Val() {
		fields := strings.Split(state, "|")
		if len(fields) < 3 || data.Val()[id] == "" {
			continue
		}
		r := Record{Status: fields[0], Saved: record.Time(fields[2]), Data: data.Val()[id]}
		switch age := now.Sub(r.Saved); {
		case age >= keptFor:
			continue
		case r.Status == running && age >= lease:
			r.Status = "interrupted"
		case r.Status == cancelling && age >= lease:
			r.Status = "cancelled"
		case r.Status == cancelling:
			r.Status = running
		}
		records[id] = r
	}
	return records, nil
}
