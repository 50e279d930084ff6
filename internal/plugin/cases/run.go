package cases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
)

// Runner runs cases with one module.
type Runner struct {
	// Project is what a config file gives each plugin of this module. A case gets the Config, Secrets, Args and Env of the one on its queue,
	// or else of the first, unless it has its own.
	Project []Setup
	// OpenDatabase, if set, is called for each case.
	OpenDatabase func(context.Context) (Database, error)

	module   []byte
	cacheDir string
	options  Options
	compiled *guest.Plugin // holds the compiled code from one case to the next
}

// Options converts a plugin's config file entry to guest options, as serve does.
type Options func(*config.Plugin) (guest.Options, error)

// Open makes a runner of a module. Compiled code is kept in cacheDir, unless that is
// "". The error is that of guest.Check. The caller closes the runner.
func Open(module []byte, cacheDir string, options Options) (*Runner, error) {
	anyMemory := guest.Limits{Memory: 4 << 30} // each case checks its own limit
	p, err := guest.Check(module, guest.Options{CacheDir: cacheDir, Limits: anyMemory})
	if err != nil {
		return nil, err
	}
	return &Runner{module: module, cacheDir: cacheDir, options: options, compiled: p}, nil
}

// Close frees compiled code. No case may be running.
func (r *Runner) Close() { _ = r.compiled.Close(context.Background()) } // no attempt is running in it

// Result is how a case ended.
type Result struct {
	Case        *Case
	Steps       []Want       // each step's actual result, up to one that an unlisted call or statement has stopped
	Differences []Difference // from the expected results; none: the case passes
}

// Each runs every case of f that wanted accepts, and calls done for each. It stops with an error at the first case that
// cannot run at all, because the module is rejected or ctx has ended.
func (r *Runner) Each(ctx context.Context, f *File, wanted func(name string) bool, done func(*Result)) error {
	for i := range f.Cases {
		if !wanted(f.Cases[i].Name) {
			continue
		}
		res, err := r.run(ctx, f, i)
		if err != nil {
			return err
		}
		done(res)
	}
	return nil
}

// run runs the steps of case i in order. Each case gets its own plugin, so that no memory carries over from another.
func (r *Runner) run(ctx context.Context, f *File, i int) (*Result, error) {
	c := &f.Cases[i]
	setup := f.setup(c)
	if len(r.Project) > 0 {
		project := r.Project[max(slices.IndexFunc(r.Project, func(s Setup) bool { return s.Queue == setup.Queue }), 0)]
		setup.Config, setup.Env, setup.Secrets = joined(project.Config, setup.Config), joined(project.Env, setup.Env), joined(project.Secrets, setup.Secrets)
		if setup.Args == nil {
			setup.Args = project.Args
		}
	}
	w := newWorld(c, &setup)
	entry := &config.Plugin{
		Name: c.Name, Config: setup.Config, Capabilities: setup.Capabilities, Limits: setup.Limits,
		Instances: setup.Instances, Args: setup.Args, Env: setup.Env, Secrets: map[string]config.Secret{},
	}
	for name := range setup.Secrets {
		entry.Secrets[name] = config.Secret{Variable: name}
	}
	o, err := r.options(entry)
	if err != nil {
		return nil, f.doc.Refuse(err, "cases", i)
	}
	if setup.Capabilities == nil && !o.Confined {
		o.Capabilities = append(o.Capabilities, c.httpGrants()...)
	}
	if o.Secrets == nil || len(setup.Secrets) > 0 { // a replay brings the plugin's own
		o.Secrets = guest.NewSecrets(setup.Secrets)
	}
	o.CacheDir, o.Peeker, o.Retainer, o.Deterministic, o.Seed = r.cacheDir, w, w, true, uint64(setup.Seed)
	p, err := guest.Load(ctx, r.module, o)
	if err != nil && ctx.Err() != nil { // an interrupted compilation is no fault of the case
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, f.doc.Refuse(err, "cases", i)
	}
	defer func() { _ = p.Close(context.WithoutCancel(ctx)) }() // no attempt is running in it
	p.CloseIdle(0)                                             // the instance from the startup check has seen the real time

	mayQuery := setup.Capabilities == nil || guest.DatabaseOf(o.Capabilities) != ""
	var db Database
	if mayQuery && r.OpenDatabase != nil {
		if db, err = r.OpenDatabase(ctx); err != nil {
			return nil, err
		}
		defer db.Close(context.WithoutCancel(ctx))
	}
	runner := stepRunner{plugin: p, database: db, mayQuery: mayQuery}
	if isWorkflow(p.Info()) {
		runner.job = &workflowJob{onlyJobs: w.jobs, world: w, plugin: p, seed: o.Seed, mocks: slices.Clone(c.Mocks)}
		defer runner.job.close()
	}
	return w.steps(ctx, f, i, runner)
}

// stepRunner runs the attempts of one case.
type stepRunner struct {
	plugin   host.Runner
	database Database // nil: the steps list the answers
	mayQuery bool
	job      *workflowJob // nil unless the plugin has a workflow
}

func (r stepRunner) run(ctx context.Context, inv *host.Invocation, scripted *scriptedSQL) (host.Result, error) {
	inv.IsLastAttempt = func(context.Context, *model.Unit) bool { return false }
	if r.database != nil {
		inv.SQL, scripted.statements = r.database, nil
		res := r.plugin.Run(ctx, inv)
		err := r.database.EndStep(ctx, &res)
		return res, err
	}
	if r.mayQuery {
		inv.SQL = scripted
	}
	return r.plugin.Run(ctx, inv), nil
}

// steps runs the steps of case i.
func (w *world) steps(ctx context.Context, f *File, i int, runner stepRunner) (*Result, error) {
	c := &f.Cases[i]
	res := &Result{Case: c}
	for j := range c.Steps {
		s := &c.Steps[j]
		at := []any{"cases", i, "steps", j}
		under := func(key string) comparison {
			return comparison{doc: f.doc, step: j + 1, at: append(slices.Clone(at), key)}
		}
		calls := &remote{comparison: under("http"), calls: s.HTTP, made: map[int]bool{}}
		statements := &scriptedSQL{comparison: under("sql"), statements: s.SQL, ran: map[int]bool{}}
		var progress string
		var output []byte
		var failed error // of the runner, not of the case
		got, err := w.play(ctx, s, j == 0, runner.job, func(ctx context.Context, inv *host.Invocation) (ran host.Result, _ error) {
			inv.HTTP, inv.Progress = calls.intercept, func(reported []byte) { progress = string(reported) }
			inv.Output = func(chunk []byte) {
				output = append(output, chunk[:min(len(chunk), model.MaxJobOutput-len(output))]...)
			}
			if ran, failed = runner.run(ctx, inv, statements); runner.job != nil && (calls.stopped || statements.stopped) {
				ran.Settlement.Verdict = model.VerdictRelease // a retry would only repeat the difference
			}
			return ran, failed
		})
		if failed = cmp.Or(ctx.Err(), failed); failed != nil {
			return nil, failed
		}
		if err != nil {
			return nil, f.doc.Refuse(err, append(at, "timer")...)
		}
		got.Progress, got.Output = progress, string(output)
		res.Steps = append(res.Steps, got)
		calls.stopped = calls.stopped || statements.stopped // either one stops the handler from making its remaining calls and statements
		statements.stopped = calls.stopped
		if res.Differences = slices.Concat(res.Differences, calls.differences(), statements.differences()); calls.stopped {
			res.Steps = res.Steps[:j] // this outcome is the runner's doing, so --update must not record it
			break
		}
		found := under("want")
		found.want(cmp.Or(s.Want, &Want{}), &got)
		res.Differences = append(res.Differences, found.found...)
	}
	return res, nil
}

// play makes the attempt of one step, or for a workflow as many as follow from it.
func (w *world) play(ctx context.Context, s *Step, first bool, job *workflowJob, run func(context.Context, *host.Invocation) (host.Result, error)) (Want, error) {
	if job != nil {
		if w.jobs = job.takes(s); w.jobs {
			job.run = run
			return job.play(ctx, s)
		}
	}
	if s.forWorkflow() || len(w.c.Mocks) > 0 {
		return Want{}, errors.New("the plugin is no workflow, so a step needs messages or a timer, and the case can have no mocks")
	}
	if err := w.begin(s, first); err != nil {
		return Want{}, err
	}
	ran, err := run(ctx, w.invocation())
	return w.settle(&ran), err
}

func (w *world) invocation() *host.Invocation {
	number := 1
	for i := range w.unit.Messages {
		number = max(number, w.unit.Messages[i].Delivery())
	}
	now := w.now
	return &host.Invocation{Queue: w.queue, Unit: w.unit, Attempt: number, Now: func() time.Time { return now }, Effects: w}
}

// settle commits what an attempt staged, and returns its result.
func (w *world) settle(res *host.Result) Want {
	if res.Settlement.Unit != nil {
		model.SpareBatch(&res.Settlement)
	}
	if res.Settlement.Verdict == model.VerdictCommit && !late(&res.Settlement) {
		w.commit(res.Settlement)
	}
	got := WantOf(res)
	got.setTelemetry(res)
	if w.unit.Group != "" && !w.jobs { // a job's state ends with it
		got.SetState(w.states[w.unit.Group])
	}
	for _, e := range res.Settlement.Effects {
		if e.Kind == model.EffectJobResult && got.Outcome == Committed {
			got.Result = string(e.Value)
		}
	}
	return got
}

// WantOf converts an attempt's result to a Want, without the state.
func WantOf(res *host.Result) Want {
	s := &res.Settlement
	got := Want{Logs: linesOf(res.Logs)}
	switch s.Verdict {
	case model.VerdictCommit:
		got.Outcome, got.Effects = Committed, effectsOf(s.Effects)
	case model.VerdictDeadLetter:
		got.Outcome, got.Reason, got.Description = DeadLettered, s.Reason, s.Description
	case model.VerdictPostpone:
		got.Outcome, got.LastError = Postponed, s.FailReason+": "+s.FailText // without the pause, which has jitter
	case model.VerdictRollback:
		got.Outcome, got.LastError = RolledBack, s.FailReason+": "+s.FailText
		if s.Pause >= 0 {
			got.RetryAfter = new(config.Duration(s.Pause))
		}
	default:
		got.Outcome = Released
		if res.Fault != nil {
			got.LastError = res.Fault.Error()
		}
	}
	return got
}

// SetState sets the state that w expects.
func (w *Want) SetState(state map[string][]byte) { w.State, w.StateBase64 = textsOf(state) }

// SetResult sets the job result that w expects, as text if it is UTF-8.
func (w *Want) SetResult(result []byte) {
	w.Result, w.ResultBase64 = string(result), nil
	if !utf8.Valid(result) || readsAsPrefix.Match(result) {
		w.Result, w.ResultBase64 = "", result
	}
}

// Values returns the state that w expects.
func (w *Want) Values() map[string][]byte { return valuesOf(w.State, w.StateBase64) }

// textsOf splits a state into its text values and its binary ones.
func textsOf(state map[string][]byte) (texts State, others map[string]Bytes) {
	texts = State{}
	for k, v := range state {
		if utf8.Valid(v) {
			texts[k] = string(v)
			continue
		}
		if others == nil {
			others = make(map[string]Bytes)
		}
		others[k] = v
	}
	return texts, others
}

// linesOf converts a handler's log lines to the case file format.
func linesOf(all []model.LogLine) Logs {
	lines := Logs{}
	for _, l := range all {
		level := l.Stream
		if level == "log" {
			level = strings.ToLower(slog.Level(l.Level).String())
		}
		lines = append(lines, fmt.Sprintf("%s %s", level, l.Text))
	}
	return lines
}
