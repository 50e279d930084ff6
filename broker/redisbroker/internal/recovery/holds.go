package recovery

import (
	"context"
	"maps"
	"slices"

	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/wake"
	"parley/internal/fence"
)

// Hold is what one database holds back after a restart or failover.
type Hold struct {
	Database string
	Queues   []string // sorted
	IsRaised bool     // some of them wait for it now
}

// Holds returns, by name, the databases that queues would wait for.
func (f *Fences) Holds(ctx context.Context) ([]Hold, error) {
	holds, _, err := f.list(ctx)
	return holds, err
}

// Withdraw removes the marks that no host has claimed for five minutes, unless their fence is up. It returns Holds as they were before.
func (f *Fences) Withdraw(ctx context.Context) ([]Hold, error) {
	holds, withUnused, err := f.list(ctx)
	if err != nil || len(withUnused) == 0 {
		return holds, err
	}
	if mayBeInUse, err := wake.FindClaimless(ctx, f.conn); mayBeInUse || err != nil {
		return holds, err
	}
	_, err = f.call(ctx, &fence.Database{}, withdraw, "", withUnused)
	return holds, err
}

// list also returns the key prefixes of the queues that have a mark to withdraw.
func (f *Fences) list(ctx context.Context) (holds []Hold, withUnused []string, err error) {
	if err := f.dir.Fresh(ctx); err != nil {
		return nil, nil, err
	}
	queues := slices.Sorted(slices.Values(f.dir.Now().QueueNames()))
	prefixes := f.prefixes(queues)
	replies, err := f.call(ctx, &fence.Database{}, list, "", prefixes)
	if err != nil {
		return nil, nil, err
	}
	byDatabase := map[string]Hold{}
	for i, prefix := range prefixes {
		reply, exists := replies[prefix]
		if !exists {
			continue
		}
		canBeFenced := reply[0] == "1"
		for entry := range slices.Chunk(reply[1:], 3) {
			database, state, isUnused := record.Unescape(entry[0]), entry[1], entry[2] == "1"
			if isUnused {
				withUnused = append(withUnused, prefix)
			}
			if hold := byDatabase[database]; canBeFenced {
				byDatabase[database] = Hold{Database: database, Queues: append(hold.Queues, queues[i]), IsRaised: hold.IsRaised || state == stateBehind}
			}
		}
	}
	for _, database := range slices.Sorted(maps.Keys(byDatabase)) {
		holds = append(holds, byDatabase[database])
	}
	return holds, slices.Compact(withUnused), nil
}

// Forget removes the marks of a database, and returns how many queues had one.
func (f *Fences) Forget(ctx context.Context, database string) (queues int, err error) {
	names, err := f.dir.QueueNames(ctx)
	if err != nil {
		return 0, err
	}
	replies, err := f.call(ctx, &fence.Database{Name: database}, forget, "", f.prefixes(names))
	for _, reply := range replies {
		if reply[0] == "1" {
			queues++
		}
	}
	if err != nil || queues == 0 {
		return queues, err
	}
	return queues, f.conn.NamespaceEvent(ctx, "type", "fence_lifted", "queue", "", "database", record.Escape(database), "client", record.Escape(f.conn.Actor(ctx)))
}
