package contenders

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"parley/bench/measure"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/runner/postgres"
)

// parleyDatabase is a host with a database.
type parleyDatabase struct {
	*parley
	scratch  *scratchDatabase
	database *postgres.Database
	endTasks func()
}

func openParleyDatabase(ctx context.Context, addr string, outbox bool) (*parleyDatabase, error) {
	scratch, err := newScratchDatabase(ctx)
	if err != nil {
		return nil, err
	}
	p := &parleyDatabase{scratch: scratch, endTasks: func() {}}
	if p.parley, err = openParley(ctx, addr); err == nil {
		_, err = postgres.Migrate(ctx, scratch.url, p.broker.Namespace(), scratch.Config().ConnConfig.User, false)
	}
	if err == nil {
		p.database, err = postgres.Open(p.broker, postgres.Options{Name: "bench", URL: scratch.url, Namespace: p.broker.Namespace(), Outbox: outbox})
	}
	if err != nil {
		return nil, errors.Join(err, scratch.drop())
	}
	return p, p.define(ctx, false, parleySource)
}

// startTasks runs the sweep, the cleanup and the relay, as a server does.
func (p *parleyDatabase) startTasks() {
	ctx, stop := context.WithCancel(context.Background())
	var tasks sync.WaitGroup
	tasks.Go(func() { p.database.Run(ctx) })
	p.endTasks = func() { stop(); tasks.Wait() }
}

// Close implements measure.Side.
func (p *parleyDatabase) Close() error {
	p.endTasks()
	err := p.parley.Close()
	p.database.Close()
	return errors.Join(err, p.scratch.drop())
}

type parleyUpdate struct{ *parleyDatabase }

func openParleyUpdate(guests *Guests) func(context.Context, string) (measure.Side, error) {
	return func(ctx context.Context, addr string) (measure.Side, error) {
		p, err := openParleyDatabase(ctx, addr, false)
		if err != nil {
			return nil, err
		}
		runner, err := guests.loadWith(ctx, "update", guest.Options{Capabilities: []guest.Capability{guest.ToDatabase + "bench"}})
		if err == nil {
			p.activate(parleySource, runner, postgresPool)
			p.plugins[0].Database, err = p.database.Inbox(postgres.InboxOptions{Connections: postgresPool})
		}
		if err != nil {
			return nil, errors.Join(err, p.Close())
		}
		return parleyUpdate{p}, nil
	}
}

// Prepare implements measure.Side.
func (p parleyUpdate) Prepare(ctx context.Context, n int) error {
	p.want = n
	err := p.sendEach(ctx, n, largeFill, func(i int) broker.Outgoing { return broker.Outgoing{Body: []byte(strconv.Itoa(i % accounts))} })
	return errors.Join(err, p.scratch.settle(ctx))
}

// Run implements measure.Side.
func (p parleyUpdate) Run(ctx context.Context) error {
	p.startTasks()
	if err := p.start(); err != nil {
		return err
	}
	return measure.Until(ctx, 5*time.Millisecond, func() error {
		committed, err := p.settled()
		if err == nil && committed < p.want {
			err = fmt.Errorf("%d of %d messages are handled", committed, p.want)
		}
		return err
	})
}

// Verify implements measure.Side.
func (p parleyUpdate) Verify(ctx context.Context) error {
	return errors.Join(p.halt(), p.holds(ctx, parleySource, 0, 0), p.scratch.want(ctx, "SELECT sum(balance) FROM accounts", p.want))
}

type parleyRelay struct{ *parleyDatabase }

func openParleyRelay(ctx context.Context, addr string) (measure.Side, error) {
	p, err := openParleyDatabase(ctx, addr, true)
	return parleyRelay{p}, err
}

// Prepare implements measure.Side.
func (p parleyRelay) Prepare(ctx context.Context, n int) error {
	p.want = n
	_, err := p.scratch.Exec(ctx, "INSERT INTO parley.outbox (queue, body_bytes) SELECT $1, $2 FROM generate_series(1, $3)", parleySource, measure.Body(), n)
	return errors.Join(err, p.scratch.settle(ctx))
}

// Run implements measure.Side.
func (p parleyRelay) Run(ctx context.Context) error {
	p.startTasks()
	return measure.Until(ctx, 5*time.Millisecond, func() error { return p.holds(ctx, parleySource, p.want, 0) })
}

// Verify implements measure.Side.
func (p parleyRelay) Verify(ctx context.Context) error {
	return errors.Join(p.scratch.want(ctx, "SELECT count(*) FROM parley.outbox", 0), p.audit(ctx))
}
