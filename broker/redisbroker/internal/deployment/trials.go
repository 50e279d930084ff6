package deployment

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Further fields of a trial. The count for a field in which a shadow differed has the prefix differs, and its example the prefix seen.
const stoppedService, differs, seen = "stopped_service", "differs:", "seen:"

// counter is one count of a trial, and the name of its field.
type counter struct {
	name  string
	value *int64
}

func countersOf(t *model.Trial) []counter {
	return []counter{
		{"canary", &t.Canary.Units},
		{"canary_failed", &t.Canary.Failed},
		{"current", &t.Current.Units},
		{"current_failed", &t.Current.Failed},
		{"canary_failed_pairs", &t.Canary.FailedPairs},
		{"current_failed_pairs", &t.Current.FailedPairs},
		{"canary_failed_along", &t.Canary.FailedAlong},
		{"current_failed_along", &t.Current.FailedAlong},
		{"canary_discarded", &t.Canary.Discarded},
		{"canary_waiting", &t.Waiting},
		{"canary_requests", &t.CanaryRequests.Units},
		{"canary_unanswered", &t.CanaryRequests.Failed},
		{"current_requests", &t.CurrentRequests.Units},
		{"current_unanswered", &t.CurrentRequests.Failed},
		{"compared", &t.Compared},
		{"different", &t.Different},
		{"left_out", &t.LeftOut},
	}
}

// CountTrial implements model.Deployments.
func (ds *Deployments) CountTrial(ctx context.Context, plugin string, trial int64, own model.TrialReport) (model.Trial, []uint16, error) {
	counts := countsOf(&own.Trial)
	args := append([]any{record.Escape(plugin), trial, own.Known, len(counts) / 2}, counts...)
	for _, part := range own.WentBack {
		args = append(args, int(part))
	}
	// A call is not repeated here: it may have counted.
	v, err := ds.conn.Run(ctx, "trial", ds.conn.Keys().Key("version"), args...)
	if err != nil {
		return model.Trial{}, nil, ds.conn.Fault("count the trial of plugin "+plugin, err)
	}
	answer := conn.ToStrings(v)
	if len(answer) < 2 {
		return model.Trial{}, nil, broker.ErrDeployedMeanwhile.With("the trial of plugin %s is over", plugin)
	}
	if len(own.WentBack) > 0 {
		ds.publish(ctx, "p "+plugin) // so that the other hosts fetch the fallen-back partitions at once
	}
	var parts []uint16
	for _, text := range strings.FieldsFunc(answer[0], func(r rune) bool { return r == ',' }) {
		part, err := strconv.ParseUint(text, 10, 16)
		if err != nil {
			return model.Trial{}, nil, broker.ErrCorrupt.With("trial of plugin %s: %v", plugin, err)
		}
		parts = append(parts, uint16(part))
	}
	return trialOf(conn.ToMap(answer[1:])), parts, nil
}

// Trial implements model.Deployments.
func (ds *Deployments) Trial(ctx context.Context, plugin string, trial int64) (model.Trial, error) {
	stored, err := ds.conn.Redis().HGetAll(ctx, ds.conn.Keys().Key("trial:"+record.Escape(plugin))).Result()
	if err != nil {
		return model.Trial{}, ds.conn.Fault("read the trial of plugin "+plugin, err)
	}
	if stored["trial"] != strconv.FormatInt(trial, 10) {
		stored = nil
	}
	return trialOf(stored), nil
}

// countsOf is what the script adds: names and numbers, without those that are 0.
func countsOf(t *model.Trial) (counts []any) {
	add := func(name string, n int64) {
		if n != 0 {
			counts = append(counts, name, n)
		}
	}
	for _, c := range countersOf(t) {
		add(c.name, *c.value)
	}
	if t.StoppedService != "" {
		counts = append(counts, "="+stoppedService, t.StoppedService)
	}
	for name, d := range t.Differences {
		add(differs+name, d.Count)
		counts = append(counts, "="+seen+name, fmt.Sprint(d.SequenceNumber, " ", d.Queue))
	}
	return counts
}

// trialOf reads what the script has stored.
func trialOf(stored map[string]string) model.Trial {
	// A host may take back a job's count before another has reported it.
	number := func(name string) int64 { return max(record.Int(stored[name]), 0) }

	t := model.Trial{Differences: map[string]model.FieldDifference{}, StoppedService: stored[stoppedService]}
	for _, c := range countersOf(&t) {
		*c.value = number(c.name)
	}
	for name := range stored {
		if field, ok := strings.CutPrefix(name, differs); ok {
			at, queue, _ := strings.Cut(stored[seen+field], " ")
			t.Differences[field] = model.FieldDifference{Count: number(name), Queue: queue, SequenceNumber: record.Int(at)}
		}
	}
	return t
}
