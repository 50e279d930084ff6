package contenders

import (
	"context"
	"errors"
	"slices"

	"parley/bench/measure"
)

// ParleyReplicated16 is ParleyEndToEnd16 on a master with a replica, for which sends wait.
const ParleyReplicated16 = "parley-e2e-16-replica"

func replicatedSenders(messages int, guests *Guests, binary string, settings []string) measure.Workload {
	return measure.Workload{
		Name: ParleyReplicated16, Kind: measure.Rate, Count: share(messages, sendsShare),
		Does: ParleyEndToEnd16 + " on a master whose replica is as far from it as the clients are",
		Open: func(ctx context.Context, _ string) (measure.Side, error) {
			r := new(replicated)
			if err := r.open(ctx, guests, binary, settings); err != nil {
				return nil, errors.Join(err, r.Close())
			}
			return r, nil
		},
	}
}

type replicated struct {
	measure.Side
	measure.Backend
	closers []func() error
}

func (r *replicated) open(ctx context.Context, guests *Guests, binary string, settings []string) error {
	master, err := measure.StartServer(ctx, binary, slices.Concat(settings, []string{"--repl-diskless-sync-delay", "0"})...)
	if err != nil {
		return err
	}
	r.Backend, r.closers = master, append(r.closers, master.Stop)
	replica, err := measure.StartServer(ctx, binary)
	if err != nil {
		return err
	}
	r.closers = append(r.closers, replica.Stop)
	addr, err := measure.Distant(ctx, master.Addr)
	if err == nil {
		err = follow(ctx, replica, addr)
	}
	if err != nil {
		return err
	}
	if r.Side, err = parleyContender(guests).open(ctx, addr, fewSenders); err == nil {
		r.closers = append(r.closers, r.Side.Close)
	}
	return err
}

// Close implements measure.Side.
func (r *replicated) Close() error { return closeAll(r.closers) }

func closeAll(closers []func() error) (err error) {
	for _, closer := range slices.Backward(closers) {
		err = errors.Join(err, closer())
	}
	return err
}
