package cli

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/host/rollout"
)

// How often a host tells what it has counted of a version on trial: as a rule,
// and at most, when the canary fails.
const (
	trialPause = time.Second
	trialHaste = 50 * time.Millisecond
)

// A shadow stores no secret of a plugin.
var _ rollout.Hider = (*guest.Plugin)(nil)

// trial is a version that this host tries beside the one that runs.
type trial struct {
	plugin string
	store  broker.Deployments
	log    *slog.Logger
	number int64
	share  float64
	next   *guest.Plugin
	canary *rollout.Canary // nil of a shadow
	shadow *rollout.Shadow // nil of a canary
	news   chan struct{}   // holds one when another host has told something
	stale  chan<- struct{} // makes the host read its deployments again
	end    context.CancelFunc
	loops  sync.WaitGroup

	// Of the loop alone.
	told  broker.TrialReport // by this host, in sum
	owed  broker.Trial       // what a shadow has counted and nobody was told
	known int                // how many parts of all hosts went back
}

// newTrial tries next beside current, as d says.
func newTrial(vs *versions, d *broker.Deployment, current, next *guest.Plugin) *trial {
	t := &trial{
		plugin: d.Plugin, store: vs.store, log: vs.log, number: d.Trial, share: d.Canary.Share, next: next, news: make(chan struct{}, 1), stale: vs.again,
	}
	if d.Canary.Digest != "" {
		t.canary = rollout.NewCanary(current, next, d.Canary.Share)
	} else {
		t.shadow = rollout.NewShadow(current, next)
	}
	return t
}

// runner shares the work of the two versions.
func (t *trial) runner() host.Runner {
	if t.canary != nil {
		return t.canary
	}
	return t.shadow
}

// goesOn reports whether d says what t does.
func (t *trial) goesOn(d *broker.Deployment, current string) bool {
	return t.recordedIn(d) && t.share == d.Canary.Share && current == d.Digest
}

// recordedIn compares the digest too, because trial numbers repeat after Redis has lost data.
func (t *trial) recordedIn(d *broker.Deployment) bool {
	return t.number == d.Trial && t.next.Digest() == d.OnTrial()
}

// checkRecord has the trial ended if Redis no longer records it. Lost data sends no notification, and without the record nobody could
// see, promote or abort the trial.
func (t *trial) checkRecord(ctx context.Context) {
	if d, err := t.store.Deployment(ctx, t.plugin); err == nil && !t.recordedIn(&d) {
		select {
		case t.stale <- struct{}{}:
		default:
		}
	}
}

// start runs the loops of t until stop.
func (t *trial) start(ctx context.Context) {
	ctx, t.end = context.WithCancel(ctx)
	t.loops.Go(func() { t.run(ctx) })
	if t.shadow != nil {
		t.loops.Go(func() { t.shadow.Rehearse(ctx) })
	}
}

func (t *trial) stop() {
	t.end()
	t.loops.Wait()
}

// run tells what is counted, and judges the canary, until ctx ends.
func (t *trial) run(ctx context.Context) {
	var alarm <-chan struct{}
	if t.canary != nil {
		alarm = t.canary.Alarm()
	}
	usual := time.NewTicker(trialPause)
	defer usual.Stop()
	haste := time.NewTicker(trialHaste)
	defer haste.Stop()
	for failed := false; ctx.Err() == nil; {
		select {
		case <-ctx.Done():
			return
		case <-usual.C:
			t.checkRecord(ctx)
		case <-alarm:
		case <-t.news:
		}
		err := t.exchange(ctx)
		if err != nil && !failed && ctx.Err() == nil && !errors.Is(err, broker.ErrDeployedMeanwhile) {
			t.log.Warn("failed to report trial counters; keeping them for the next report", slog.String("plugin", t.plugin), slog.Any("error", err))
		}
		failed = err != nil
		select { // at most so often, however often the canary fails
		case <-haste.C:
		case <-ctx.Done():
		}
	}
}

// exchange tells what this host has counted, hears what all have, and gives the
// canary up when it fails too much.
func (t *trial) exchange(ctx context.Context) error {
	own := broker.TrialReport{Known: t.known}
	if t.canary != nil {
		canary, current := t.canary.Counts()
		own.Canary, own.Current = canary.Less(t.told.Canary), current.Less(t.told.Current)
		own.WentBack = t.canary.WentBack(len(t.told.WentBack))
	} else {
		counted := t.shadow.Take()
		t.owed.Add(&counted)
		own.Trial = t.owed
	}
	sum, back, err := t.store.CountTrial(ctx, t.plugin, t.number, own)
	if err != nil {
		return err
	}
	t.known += len(back)
	if t.canary == nil {
		t.owed = broker.Trial{}
		return nil
	}
	t.told.Canary, t.told.Current = t.told.Canary.Plus(own.Canary), t.told.Current.Plus(own.Current)
	t.told.WentBack = append(t.told.WentBack, own.WentBack...)
	t.canary.SendBack(back)
	if rollout.Worse(sum.Canary, sum.Current) {
		return t.giveUp(ctx, &sum)
	}
	return nil
}

// giveUp ends the trial of a canary for all hosts, unless another one has.
func (t *trial) giveUp(ctx context.Context, counts *broker.Trial) error {
	t.canary.Stop()
	d, err := t.store.Deployment(ctx, t.plugin)
	if err != nil || !t.recordedIn(&d) {
		return err
	}
	if _, err = t.store.ChangeDeployment(ctx, d, d.GiveUp(counts)); err != nil {
		return err
	}
	t.log.Warn("a canary was aborted after too many failures", slog.String("plugin", t.plugin), slog.String("sha256", t.next.Digest()), slog.String("kept", d.Digest),
		slog.Int64("units", counts.Canary.Units), slog.Int64("failed", counts.Canary.Failed),
		slog.Int64("kept_units", counts.Current.Units), slog.Int64("kept_failed", counts.Current.Failed))
	return nil
}

// report adds to a monitor what this host has counted.
func (t *trial) report(m *broker.MonitorReport) {
	m.OnTrial = t.next.Digest()
	if t.canary != nil {
		m.Canary, m.Current = t.canary.Counts()
	}
}

// endTrial has v run alone, unless d still wants what is on trial there. With nil
// as d the host has ended.
func (vs *versions) endTrial(v *version, d *broker.Deployment) {
	t := v.trial
	if t == nil {
		return
	}
	if d != nil && t.goesOn(d, v.runner.Digest()) {
		select {
		case t.news <- struct{}{}:
		default:
		}
		return
	}
	t.stop()
	vs.mu.Lock()
	v.trial = nil
	if d != nil {
		_, _ = vs.host.SetRunner(v.queue, v.runner) // the host has the queue
	}
	vs.mu.Unlock()
	vs.tell()
	vs.closeLater(v, t.next)
}

// tryOut has v try what d has on trial. A version that cannot run here is told
// once, and the one that runs gets everything on this host.
func (vs *versions) tryOut(ctx context.Context, v *version, d *broker.Deployment) error {
	digest := d.OnTrial()
	if digest == "" || v.trial != nil || v.untried == d.Trial || v.runner.Digest() != d.Digest {
		return nil
	}
	next, err := vs.load(ctx, v, digest, d.Shadow != "") // whose lines would look like those of the version that runs
	if err != nil {
		if vs.settled(v, digest) {
			v.untried = d.Trial
			return nil
		}
		return err
	}
	t := newTrial(vs, d, v.runner, next)
	if err := t.exchange(ctx); err != nil { // it must know which groups went back before it has any
		vs.closeLater(v, next)
		if errors.Is(err, broker.ErrDeployedMeanwhile) {
			return nil // that is told next
		}
		return err
	}
	vs.mu.Lock()
	v.trial, v.refused, v.refusal = t, "", ""
	if vs.host != nil {
		_, _ = vs.host.SetRunner(v.queue, t.runner()) // the host has the queue
	}
	vs.mu.Unlock()
	t.start(ctx)
	vs.tell()
	vs.log.Info("a version of a plugin is on trial", slog.String("plugin", v.name), slog.String("queue", v.queue), slog.String("sha256", digest),
		slog.String("beside", d.Digest), slog.Float64("share", d.Canary.Share))
	return nil
}
