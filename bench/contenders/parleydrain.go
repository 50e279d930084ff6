package contenders

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parley/bench/measure"
	"parley/host"
)

// drainPoll is how often the end of a drain is checked for. Each check takes CPU time from the host.
const drainPoll = 5 * time.Millisecond

// parleyDrain is a host whose plugin handles what waits on source.
type parleyDrain struct {
	*parley
	fill fillFunc
}

// openParleyDrain opens a host with a plugin that commits each message.
func openParleyDrain(ctx context.Context, addr string, guests *Guests, fill fillFunc) (measure.Side, error) {
	p, runner, err := openWith(ctx, addr, guests, guestNoop)
	if err != nil {
		return nil, err
	}
	p.activate(parleySource, runner, host.DefaultMaxReaders)
	return &parleyDrain{parley: p, fill: fill}, nil
}

// Prepare fills the queue while the host does not run.
func (d *parleyDrain) Prepare(ctx context.Context, n int) error {
	d.want = n
	return d.fill(ctx, d.parley, n)
}

// Run starts the host, and ends when it has counted the last commit.
func (d *parleyDrain) Run(ctx context.Context) error {
	if err := d.start(); err != nil {
		return err
	}
	return measure.Until(ctx, drainPoll, d.handled)
}

// handled fails until all messages are committed.
func (d *parleyDrain) handled() error {
	committed, err := d.settled()
	if err == nil && committed < d.want {
		err = fmt.Errorf("%d of %d messages are handled", committed, d.want)
	}
	return err
}

// Verify fails when an attempt was made twice, or a message is anywhere but
// where it belongs.
func (d *parleyDrain) Verify(ctx context.Context) error {
	if err := d.halt(); err != nil {
		return err
	}
	if committed, err := d.settled(); err != nil || committed != d.want {
		return errors.Join(err, fmt.Errorf("%d attempts committed, want %d", committed, d.want))
	}
	return errors.Join(d.holds(ctx, parleySource, 0, 0), d.holds(ctx, parleyTarget, 0, 0), d.audit(ctx))
}
