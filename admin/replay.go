package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/model"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
)

// ReplayDeadLetter runs a dead letter, or a finished job, through a plugin version that gets what its manifest asks for. The dead letter stays and no
// effect happens. cacheDir is for compiled code.
func (a *Admin) ReplayDeadLetter(ctx context.Context, req api.ReplayRequest, cacheDir string) (api.Replay, error) {
	replayed, err := local{a}.ReplayWith(ctx, req, inadmin.ReplayOptions{CacheDir: cacheDir})
	return replayed.Replay, err
}

func (a local) ReplayWith(ctx context.Context, req api.ReplayRequest, opt inadmin.ReplayOptions) (inadmin.Replayed, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return inadmin.Replayed{}, err
	}
	isConfigured := opt.Load != nil
	if !isConfigured {
		opt.Load = func(string) ([]byte, guest.Options, error) { return a.loadUnconfigured(ctx, &req) }
	}
	if req.JobID != "" {
		return a.replayJob(ctx, &req, opt)
	}
	if (req.Commit || req.Live) && !isConfigured {
		return inadmin.Replayed{}, broker.ErrInvalid.With("a live or committed replay needs the plugin's grants from a host's config file").
			WithHint(": run parley plugin replay --config FILE")
	}
	letter, err := a.DeadLetter(ctx, req.Path, req.SequenceNumber)
	if err != nil {
		return inadmin.Replayed{}, err
	}
	m := letter.Stored
	if m.Dead.Raw != nil {
		return inadmin.Replayed{}, broker.ErrResubmitMalformed
	}
	if m.JobUID != "" {
		if job, err := a.broker.Job(ctx, m.Dead.Source, m.MessageID, m.JobUID); err == nil && job.Version != "" {
			return inadmin.Replayed{}, broker.ErrNotForJobs.With("the dead letter is a step of workflow %q, which needs its journal; retry the job instead", job.ID).
				WithHint(", or replay it with --job")
		}
	}
	module, options, err := opt.Load(m.Dead.Source)
	if err != nil {
		return inadmin.Replayed{}, err
	}
	options.Peeker, options.Retainer, options.CacheDir = a.broker, a.broker, opt.CacheDir
	run := replayRun{live: req.Commit || req.Live, commit: req.Commit}
	if run.live && opt.Database != nil {
		if run.database, err = opt.Database(); err != nil {
			return inadmin.Replayed{}, err
		}
	}
	result, settlement, err := a.attempt(ctx, m, module, options, run)
	if err != nil || !req.Commit {
		return result, err
	}
	switch {
	case result.Outcome != cases.Committed:
		return result, conflict{fmt.Errorf("the dead letter %d of %s stays, since this version does not commit it", m.SequenceNumber, req.Path)}
	case model.FailsMessage(settlement) || model.Defers(settlement):
		return result, broker.ErrDeadLetterAgain.With("this version has the message dead-lettered, retried or deferred, so %d of %s stays", m.SequenceNumber, req.Path)
	}
	model.AutoEnd(settlement)
	return result, a.broker.CommitDead(ctx, req.Path, m, settlement.Unit.State, settlement.Effects)
}

// loadUnconfigured returns the request's module with everything that its manifest asks for.
func (a *Admin) loadUnconfigured(ctx context.Context, req *api.ReplayRequest) ([]byte, guest.Options, error) {
	module := req.Module
	if module == nil {
		stored, err := a.PluginModule(ctx, req.Plugin, req.SHA256)
		if err != nil {
			return nil, guest.Options{}, err
		}
		module = stored.Code
	}
	m, err := manifest.Of(module)
	if err != nil {
		return nil, guest.Options{}, err
	}
	plugin := config.Plugin{Name: req.Plugin}
	err = m.Allow(&plugin)
	return module, deploy.GuestOptions(&plugin), err
}

// replayRun says how real a replay is.
type replayRun struct {
	live, commit bool
	database     host.Database // nil unless it is live and the plugin has one
}

// attempt runs a module on a dead letter as if it had been resubmitted. The broker checks the effects, but applies none.
func (a *Admin) attempt(ctx context.Context, m *broker.Message, module []byte, options guest.Options, run replayRun) (inadmin.Replayed, *model.Settlement, error) {
	unit, err := a.replayUnit(ctx, m)
	if err != nil {
		return inadmin.Replayed{}, nil, err
	}
	plugin, err := guest.Load(ctx, module, options)
	if err != nil {
		return inadmin.Replayed{}, nil, err
	}
	defer func() { _ = plugin.Close(context.WithoutCancel(ctx)) }() // nothing runs in it
	invocation := &host.Invocation{
		Queue: m.Dead.Source, Unit: unit, Attempt: unit.Messages[0].Delivery(), Now: time.Now, Effects: a.broker, Namespace: a.broker.Namespace(),
	}
	var stopped *api.StoppedCall
	if !run.live {
		invocation.HTTP, invocation.SQL = stopAtFirstCall(&stopped, options.Secrets.Redact, "replay stopped at the call %s %s; a live replay sends it"),
			sqlStop{&stopped, "replay stopped at the first SQL statement; a live replay runs it and rolls it back"}
	}
	var ran host.Result
	if run.database == nil {
		ran = plugin.Run(ctx, invocation)
	} else {
		ran, err = a.runInTransaction(ctx, run.database, plugin, invocation, m, run.commit)
	}
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return inadmin.Replayed{}, nil, err
	}
	shown := ran
	shown.Settlement.Effects = slices.DeleteFunc(slices.Clone(ran.Settlement.Effects), func(e model.Effect) bool { return e.Kind == model.EffectReceipt })
	want := cases.WantOf(&shown)
	if unit.Group != "" {
		want.SetState(model.StateAfter(unit.State, ran.Settlement.Effects))
	}
	replay, err := newReplay(&want, plugin.Digest())
	if err != nil {
		return inadmin.Replayed{}, nil, err
	}
	replay.StoppedCall = stopped
	return inadmin.Replayed{Replay: replay, Case: want}, &ran.Settlement, nil
}

// newReplay converts the result of an attempt by the version digest.
func newReplay(w *cases.Want, digest string) (api.Replay, error) {
	r := api.Replay{
		Digest: digest, Outcome: w.Outcome, LastError: w.LastError, Reason: w.Reason, Description: w.Description,
		Staged: []any{}, State: w.Values(), Logs: w.Logs,
	}
	for i := range w.Effects {
		effect, err := cases.Plain(&w.Effects[i])
		if err != nil {
			return r, err
		}
		r.Staged = append(r.Staged, effect)
	}
	return r, nil
}

// maxShownBody is how much of a stopped call's body is returned.
const maxShownBody = 4 << 10

// stopAtFirstCall fails the handler's HTTP call and records it in stopped. redact removes the plugin's secrets. failure takes the method and the URL.
func stopAtFirstCall(stopped **api.StoppedCall, redact func(text string, truncated bool) string, failure string) model.HTTPInterceptor {
	return func(req *model.HTTPRequest, _ model.HTTPTransport) (model.HTTPTransport, error) {
		body := redact(string(req.Body[:min(len(req.Body), maxShownBody)]), len(req.Body) > maxShownBody)
		call := api.StoppedCall{Method: req.Method, URL: redact(req.URL.Redacted(), false), Body: body}
		*stopped = &call
		return nil, fmt.Errorf(failure, call.Method, call.URL)
	}
}

func (a *Admin) replayUnit(ctx context.Context, m *broker.Message) (*model.Unit, error) {
	state, err := a.DeadLetterState(ctx, m)
	if err != nil {
		return nil, err
	}
	unit := &model.Unit{ID: 1, Messages: []broker.Message{cases.Undead(m)}, State: state, AutoEnd: true}
	switch {
	case m.Conversation != "":
		unit.Group = "g:" + m.Group
	case m.SessionID != "":
		unit.Group = "s:" + m.SessionID
	}
	return unit, nil
}
