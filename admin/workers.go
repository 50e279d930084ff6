package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/api"
)

// Workers returns the workers that have called the HTTP API recently, by name. Each has only what concerns the queues in the scope.
func (a *Admin) Workers(ctx context.Context) ([]api.Worker, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	reports, err := a.broker.ListWorkers(ctx)
	byName := map[string]api.Worker{}
	for _, r := range reports {
		if !principal(ctx).InScope(r.Queue) {
			continue
		}
		w := byName[r.Name]
		w.Name, w.Client, w.Queues = r.Name, r.Client, append(w.Queues, r.Queue)
		if r.LastPoll.After(time.Time(w.LastPoll)) {
			w.LastPoll = api.Time(r.LastPoll)
		}
		if r.LastSeen.After(time.Time(w.LastSeen)) {
			w.LastSeen = api.Time(r.LastSeen)
		}
		if w.Status = cmp.Or(w.Status, api.WorkerUnresponsive); r.IsOnline {
			w.Status = api.WorkerOnline
		}
		if r.IsOnline && r.Running >= 0 {
			if w.Running == nil {
				w.Running = new(0)
			}
			*w.Running += r.Running
		}
		byName[r.Name] = w
	}
	workers := slices.AppendSeq([]api.Worker{}, maps.Values(byName))
	slices.SortFunc(workers, func(a, b api.Worker) int { return strings.Compare(a.Name, b.Name) })
	return workers, err
}
