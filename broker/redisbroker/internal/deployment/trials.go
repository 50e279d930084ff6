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

// Field names of a trial's counts. The count for a field in which a shadow differed has the prefix differs, and its example the prefix seen.
const (
	canaryUnits, canaryFailed   = "canary", "canary_failed"
	currentUnits, currentFailed = "current", "current_failed"
	compared, different         = "compared", "different"
	canaryWaiting               = "canary_waiting"
	stoppedService              = "stopped_service"
	leftOut                     = "left_out"
	differs, seen               = "differs:", "seen:"

	canaryPairs, currentPairs          = "canary_failed_pairs", "current_failed_pairs"
	canaryAlong, currentAlong          = "canary_failed_along", "current_failed_along"
	canaryDiscarded                    = "canary_discarded"
	canaryRequests, canaryUnanswered   = "canary_requests", "canary_unanswered"
	currentRequests, currentUnanswered = "current_requests", "current_unanswered"
)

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
	stored := make(map[string]string, len(answer)/2)
	for i := 1; i+1 < len(answer); i += 2 {
		stored[answer[i]] = answer[i+1]
	}
	return trialOf(stored), parts, nil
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
	add(canaryUnits, t.Canary.Units)
	add(canaryFailed, t.Canary.Failed)
	add(currentUnits, t.Current.Units)
	add(currentFailed, t.Current.Failed)
	add(canaryPairs, t.Canary.FailedPairs)
	add(currentPairs, t.Current.FailedPairs)
	add(canaryAlong, t.Canary.FailedAlong)
	add(currentAlong, t.Current.FailedAlong)
	add(canaryDiscarded, t.Canary.Discarded)
	add(canaryWaiting, t.Waiting)
	add(canaryRequests, t.CanaryRequests.Units)
	add(canaryUnanswered, t.CanaryRequests.Failed)
	add(currentRequests, t.CurrentRequests.Units)
	add(currentUnanswered, t.CurrentRequests.Failed)
	add(compared, t.Compared)
	add(different, t.Different)
	add(leftOut, t.LeftOut)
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
	number := func(name string) int64 {
		n, _ := strconv.ParseInt(stored[name], 10, 64)
		return max(n, 0) // a host may take back a job's count before another has reported it
	}
	t := model.Trial{
		Canary:   model.Tally{Units: number(canaryUnits), Failed: number(canaryFailed), FailedPairs: number(canaryPairs), FailedAlong: number(canaryAlong), Discarded: number(canaryDiscarded)},
		Current:  model.Tally{Units: number(currentUnits), Failed: number(currentFailed), FailedPairs: number(currentPairs), FailedAlong: number(currentAlong)},
		Waiting:  number(canaryWaiting),
		Compared: number(compared), Different: number(different), LeftOut: number(leftOut),
		Differences: map[string]model.FieldDifference{},

		CanaryRequests:  model.Tally{Units: number(canaryRequests), Failed: number(canaryUnanswered)},
		CurrentRequests: model.Tally{Units: number(currentRequests), Failed: number(currentUnanswered)},
		StoppedService:  stored[stoppedService],
	}
	for name := range stored {
		if field, ok := strings.CutPrefix(name, differs); ok {
			at, queue, _ := strings.Cut(stored[seen+field], " ")
			n, _ := strconv.ParseInt(at, 10, 64)
			t.Differences[field] = model.FieldDifference{Count: number(name), Queue: queue, SequenceNumber: n}
		}
	}
	return t
}
