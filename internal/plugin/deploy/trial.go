package deploy

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/rollout"
	"parley/internal/workflow"
)

// How often a host reports a trial's counters: normally, and at most while a canary fails.
const (
	trialReportInterval    = time.Second
	trialReportMinInterval = 50 * time.Millisecond
)

// Shadow differences are redacted with the plugin's secrets.
var _ rollout.Hider = (*guest.Plugin)(nil)

// trial is a canary or a shadow beside the stable version.
type trial struct {
	plugin  string
	store   Store
	log     *slog.Logger
	number  int64
	share   float64
	next    *guest.Plugin
	canary  *rollout.Canary // nil for a shadow
	shadow  *rollout.Shadow // nil for a canary
	updated chan struct{}   // signals that another host has reported
	changes *changeSet      // makes the host read a deployment again
	end     context.CancelFunc
	loops   sync.WaitGroup

	// Only run uses these.
	reported   model.TrialReport // by this host so far
	unreported model.Trial       // counters of a shadow
	condemning *model.Trial      // the counts that have stopped the canary; later ones may be better
	known      int               // buckets of groups that any host has sent back to the stable version
}

func newTrial(mgr *Manager, d *model.Deployment, current, next *guest.Plugin) *trial {
	t := &trial{
		plugin: d.Plugin, store: mgr.store, log: mgr.Log, number: d.Trial, share: d.Canary.Share, next: next, updated: make(chan struct{}, 1), changes: mgr.changes,
	}
	if d.Canary.Digest != "" {
		t.canary = rollout.NewCanary(current, next, d.Canary.Share)
		version, _ := d.Version(d.Canary.Digest)
		t.canary.JobTrial().Number, t.canary.JobTrial().Began = d.Trial, version.Time
	} else {
		t.shadow = rollout.NewShadow(current, next)
	}
	return t
}

func (t *trial) runner() host.Runner {
	if t.canary != nil {
		return t.canary
	}
	return t.shadow
}

// recordedIn reports whether d records this trial. It compares the digest too, because trial numbers repeat after Redis has lost data.
func (t *trial) recordedIn(d *model.Deployment) bool {
	return t.number == d.Trial && t.next.Digest() == d.OnTrial()
}

// checkRecord has the trial ended if Redis no longer records it. Lost data sends no notification, and without the record nobody could
// see, promote or abort the trial.
func (t *trial) checkRecord(ctx context.Context) {
	if d, err := t.store.Deployment(ctx, t.plugin); err == nil && !t.recordedIn(&d) {
		t.changes.add("")
	}
}

func (t *trial) start(ctx context.Context) {
	ctx, t.end = context.WithCancel(ctx)
	t.loops.Go(func() { t.run(ctx) })
	if t.shadow != nil {
		t.loops.Go(func() { t.shadow.Rehearse(ctx) })
	}
}

// run reports counters and evaluates the canary until ctx ends.
func (t *trial) run(ctx context.Context) {
	var alarm <-chan struct{}
	if t.canary != nil {
		alarm = t.canary.Alarm()
	}
	usual := time.NewTicker(trialReportInterval)
	defer usual.Stop()
	throttle := time.NewTicker(trialReportMinInterval)
	defer throttle.Stop()
	for failed := false; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
			return
		case <-usual.C:
			t.checkRecord(ctx)
		case <-alarm:
		case <-t.updated:
		}
		err := t.exchange(ctx)
		if err != nil && !failed && ctx.Err() == nil && !errors.Is(err, broker.ErrDeployedMeanwhile) {
			t.log.Warn("failed to report trial counters; keeping them for the next report", slog.String("plugin", t.plugin), slog.Any("error", err))
		}
		failed = err != nil
		select { // rate-limit reports, however often the canary fails
		case <-throttle.C:
		case <-ctx.Done():
		}
	}
}

// exchange reports this host's counters, reads the totals of all hosts, and aborts a canary that fails too often.
func (t *trial) exchange(ctx context.Context) error {
	own := model.TrialReport{Known: t.known}
	if t.canary != nil {
		counts := t.canary.Trial()
		own.Canary, own.Current = counts.Canary.Less(t.reported.Canary), counts.Current.Less(t.reported.Current)
		own.Waiting = counts.Waiting - t.reported.Waiting
		own.CanaryRequests = counts.CanaryRequests.Less(t.reported.CanaryRequests)
		own.CurrentRequests = counts.CurrentRequests.Less(t.reported.CurrentRequests)
		if counts.StoppedService != t.reported.StoppedService {
			own.StoppedService = counts.StoppedService
		}
		own.WentBack = t.canary.WentBack(len(t.reported.WentBack))
	} else {
		counted := t.shadow.Take()
		t.unreported.Add(&counted)
		own.Trial = t.unreported
	}
	sum, back, err := t.store.CountTrial(ctx, t.plugin, t.number, own)
	if err != nil {
		return err
	}
	t.known += len(back)
	if t.canary == nil {
		t.unreported = model.Trial{}
		return nil
	}
	t.reported.Add(&own.Trial)
	t.reported.WentBack = append(t.reported.WentBack, own.WentBack...)
	t.canary.SendBack(back)
	workflow.ForgetRepairedService(ctx, t.store, &sum, t.next.Digest())
	t.canary.SetPaused(sum.StoppedService != "")
	if rollout.Judge(&sum, 0) == rollout.Abort {
		t.condemning = &sum
	}
	if t.condemning != nil {
		return t.abort(ctx, t.condemning)
	}
	return nil
}

// abort ends a canary on all hosts, unless another host already has.
func (t *trial) abort(ctx context.Context, counts *model.Trial) error {
	t.canary.Stop()
	d, err := t.store.Deployment(ctx, t.plugin)
	if err != nil || !t.recordedIn(&d) {
		return err
	}
	aborted := d.GiveUp(counts)
	if !rollout.Worse(counts.Canary, counts.Current) {
		aborted.GivenUp.Reason = rollout.Objection(counts)
	}
	if _, err = t.store.ChangeDeployment(ctx, d, aborted); err != nil {
		return err
	}
	t.log.Warn("a canary was aborted after too many failures", slog.String("plugin", t.plugin), slog.String("sha256", t.next.Digest()), slog.String("kept", d.Digest),
		slog.Int64("units", counts.Canary.Units), slog.Int64("failed", counts.Canary.Failed),
		slog.Int64("kept_units", counts.Current.Units), slog.Int64("kept_failed", counts.Current.Failed),
		slog.Int64("unanswered", counts.CanaryRequests.Failed))
	return nil
}

func (t *trial) report(m *model.MonitorReport) {
	m.OnTrial = t.next.Digest()
	if t.canary != nil {
		counts := t.canary.Trial()
		m.Canary, m.Current = counts.Canary, counts.Current
		for _, own := range []*model.Tally{&m.Canary, &m.Current} { // this host may have taken back the counts of others
			own.Units = max(own.Units, 0)
			own.Failed = min(max(own.Failed, 0), own.Units)
		}
	}
}
