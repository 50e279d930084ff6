package postgres

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/internal/system/sleep"
)

// A database belongs to one Redis at a time. Its hosts renew that claim, and stop using the database before another Redis can take over.
const (
	ownerRenewal = time.Second
	ownerLease   = 10 * time.Second
	ownerTrust   = ownerLease - 2*time.Second
	// ownerAnswers is how often the other Redis's hosts must renew before this host's start fails. One renewal can precede a flush.
	ownerAnswers = 3
)

// errOtherRedis is a broker.ErrDatabaseSchema, but without its text, because the schema is fine.
var errOtherRedis = func() *broker.Error {
	e := *broker.ErrDatabaseSchema
	e.Text = "the database belongs to another Redis with the same namespace name, of which this one may be a copy: check the Redis and database URLs. " +
		"If this Redis replaces that one, or was flushed, it takes over " + ownerLease.String() + " after the old hosts have stopped"
	return &e
}()

// errTakingOver stands in for errOtherRedis while nothing shows that the last owner is live.
var errTakingOver = errors.New("the Redis server has restarted or was replaced since the database was last used; " +
	"work resumes within " + ownerLease.String() + ", unless hosts still run on the earlier server")

// ownership is what a host knows about its right to use the database.
type ownership struct {
	trustedUntil atomic.Pointer[time.Time]
	accepted     atomic.Pointer[string]    // the identity that last had the database
	firstAsked   atomic.Pointer[time.Time] // by the database's clock, while another identity has it
}

// requireOwner fails unless this Redis has the database. It makes calls only if the last renewal is old.
func (d *Database) requireOwner(ctx context.Context) error {
	if until := d.owner.trustedUntil.Load(); until != nil && time.Now().Before(*until) {
		return nil
	}
	_, err := d.attach(ctx)
	return err
}

// attach claims the database or renews the claim. If another identity has it, it returns since when that one's hosts have been silent.
func (d *Database) attach(ctx context.Context) (silentSince time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, ownerLease)
	defer cancel()
	previous := d.owner.accepted.Load()
	identity, err := d.identity(ctx, previous)
	if err != nil {
		return silentSince, err
	}
	until := time.Now().Add(ownerTrust)
	var since *time.Time
	if err := d.pool.QueryRow(ctx, d.opt.schema.in("SELECT parley.attach($1, $2, $3)"), identity, previous, milliseconds(ownerLease)).Scan(&since); err != nil {
		return silentSince, err
	}
	if since != nil {
		d.owner.trustedUntil.Store(nil)
		d.owner.firstAsked.CompareAndSwap(nil, since)
		if first := d.owner.firstAsked.Load(); first == nil || since.Sub(*first) < ownerRenewal {
			return *since, errTakingOver
		}
		return *since, errOtherRedis
	}
	d.owner.firstAsked.Store(nil)
	if previous != nil && *previous != identity { // the server has changed, and may have lost writes
		d.hurrySweep()
	}
	d.owner.accepted.Store(&identity)
	d.owner.trustedUntil.Store(&until)
	return silentSince, nil
}

// identity falls back on the accepted one, so that an outage of Redis does not hand the database to another.
func (d *Database) identity(ctx context.Context, accepted *string) (string, error) {
	if accepted == nil {
		return d.broker.NamespaceIdentity(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, ownerRenewal)
	defer cancel()
	identity, _ := d.broker.NamespaceIdentity(ctx)
	return cmp.Or(identity, *accepted), nil
}

// awaitOwnership returns once this Redis has the database, or the other one has proved to be live.
func (d *Database) awaitOwnership(ctx context.Context) error {
	var last time.Time
	for answers := -1; ; {
		since, err := d.attach(ctx)
		if err != errOtherRedis && err != errTakingOver {
			return err
		}
		if !since.Equal(last) {
			answers, last = answers+1, since
		}
		if answers >= ownerAnswers {
			return errOtherRedis
		}
		if !sleep.For(ctx, ownerRenewal/4) {
			return errTakingOver
		}
	}
}

func (d *Database) keepOwnership(ctx context.Context) {
	trouble := d.newTroubleLog("claiming the database")
	for sleep.For(ctx, ownerRenewal) {
		_, err := d.attach(ctx)
		trouble.note(ctx, err)
	}
}
