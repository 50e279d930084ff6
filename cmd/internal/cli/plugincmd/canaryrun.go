package plugincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/rollout"
	"parley/internal/system/sleep"
	"parley/internal/text/english"
)

const (
	defaultMinAttempts  = 100
	defaultTrialTimeout = 10 * time.Minute
	trialPollInterval   = time.Second      // as often as hosts report their counts
	decisionTime        = 10 * time.Second // after the timeout, before hosts end the trial in place of the command
	failurePolls        = 5                // hosts store their failures about once a second
	endTrialTimeout     = 10 * time.Second
)

// promotionFlags say whether and when a deploy promotes its canary.
type promotionFlags struct {
	enabled     bool
	minAttempts int64
	timeout     time.Duration
}

func (f *promotionFlags) add(flags *pflag.FlagSet) {
	flags.BoolVar(&f.enabled, "promote", false, "wait for the canary's results, and promote it or else end its trial and fail")
	flags.Int64Var(&f.minAttempts, "min-attempts", defaultMinAttempts, "with --promote, how many messages or workflows must succeed on the canary")
	flags.Var(cmdutil.DurationFlag{To: &f.timeout}, "trial-timeout", "how long a canary or shadow may run without a promotion (default: 10m with --promote, or else no limit)")
}

func (f *promotionFlags) check(flags *pflag.FlagSet, s *cmdutil.Settings, hasTrial bool, share float64) error {
	isFlag := func(name string) bool { return flags.Changed(name) && !s.FromEnv[name] }
	switch {
	case isFlag("min-attempts") && !f.enabled:
		return cmdutil.Usagef("--min-attempts needs --promote")
	case isFlag("trial-timeout") && !hasTrial:
		return cmdutil.Usagef("--trial-timeout needs --canary or --shadow")
	case f.enabled && share == 0:
		return cmdutil.Usagef("--promote needs --canary with a share of the work, such as --canary 10%%")
	case f.minAttempts < 1:
		return cmdutil.Usagef("--min-attempts must be at least 1, got %d", f.minAttempts)
	case f.timeout <= 0 && flags.Changed("trial-timeout"):
		return cmdutil.Usagef("--trial-timeout must be positive")
	case f.enabled:
		f.timeout = cmp.Or(f.timeout, defaultTrialTimeout)
	case !isFlag("trial-timeout"): // a pipeline's variable is for its promotions
		f.timeout = 0
	}
	return nil
}

func (f *promotionFlags) verdict(t *api.Trial) rollout.Verdict {
	verdict := rollout.Judge(countsOf(t), f.minAttempts)
	if t.Objection != "" {
		return min(verdict, rollout.Reject)
	}
	return verdict
}

func countsOf(t *api.Trial) *model.Trial {
	return &model.Trial{
		Canary:          model.Tally{Units: t.Units, Failed: t.Failed, FailedPairs: t.FailedPairs, FailedAlong: t.FailedAlong, Discarded: t.Discarded},
		Current:         model.Tally{Units: t.KeptUnits, Failed: t.KeptFailed, FailedAlong: t.KeptFailedAlong},
		Waiting:         t.Waiting,
		CanaryRequests:  model.Tally{Units: t.Requests, Failed: t.Unanswered},
		CurrentRequests: model.Tally{Units: t.KeptRequests, Failed: t.KeptUnanswered},
	}
}

// shortfall says why the counts do not justify a promotion, or is "" if they do.
func (f *promotionFlags) shortfall(t *api.Trial) string {
	switch succeeded := countsOf(t).Canary.Succeeded(); {
	case f.verdict(t) <= rollout.Failing:
		return cmp.Or(t.Objection, "it failed "+failuresText(t))
	case f.verdict(t) != rollout.TooFew:
		return ""
	case t.Failed > 0:
		return fmt.Sprintf("only %d of the required %d messages succeeded, and it failed %s", succeeded, f.minAttempts, failuresText(t))
	default:
		return fmt.Sprintf("it got only %d of the required %d messages (raise --canary or --trial-timeout, or lower --min-attempts)", succeeded, f.minAttempts)
	}
}

func failuresText(t *api.Trial) string {
	text := fmt.Sprintf("%s, versus %s on the stable version", model.Failures(t.Units, t.Failed), model.Failures(t.KeptUnits, t.KeptFailed))
	if t.KeptFailedAlong > 0 {
		text += fmt.Sprintf(", of which %d may only have shared a batch with a bad message", t.KeptFailedAlong)
	}
	return text
}

// canaryRun takes a canary from its start to its promotion or its end. Only this process promotes, so nothing is promoted if it dies: hosts then end the trial.
type canaryRun struct {
	admin rollouts
	out   *term.Console
	promotionFlags
}

func (r canaryRun) deployAndPromote(ctx context.Context, req api.DeployRequest, progress func(api.RolloutProgress)) (api.Rollout, error) {
	req.SkipTrialIfStable = true // a pipeline also runs for commits that leave the plugin as it is
	req.TrialTimeout = r.timeout + decisionTime
	started, err := r.admin.deploy(ctx, req, progress)
	mayHaveStarted := started.Trial != nil || started.Incomplete != "" || ctx.Err() != nil || isTemporary(err)
	if started.Deployed != nil || err != nil && !mayHaveStarted {
		return started, err
	}
	digest := deploy.Digest(req.Module)
	if started.Incomplete != "" {
		err = errors.New(started.Incomplete)
	}
	var trial api.Trial
	if started.Trial != nil {
		trial = *started.Trial
	}
	if err == nil {
		trial, err = r.awaitEvidence(ctx, req.Plugin, digest)
	}
	if ctx.Err() != nil {
		err = errors.New("the command was interrupted")
	}
	if err != nil {
		outcome, warnings := r.endTrial(ctx, req.Plugin, digest)
		if trial.SHA256 == digest && trial.Failed > 0 {
			outcome += r.latestFailure(ctx, req.Plugin, digest) + "; with the role read, " + english.Command("plugin logs %s", req.Plugin) + " shows its errors"
		}
		return api.Rollout{Warnings: append(started.Warnings, warnings...)}, fmt.Errorf("canary %s is not promoted: %w; %s", model.ShortDigest(digest), err, outcome)
	}
	seen := &api.PluginState{SHA256: trial.Kept, Trial: digest}
	promoted, err := r.admin.promote(ctx, api.PromoteRequest{Plugin: req.Plugin, Seen: seen, Wait: req.Wait}, progress)
	if err != nil && promoted.Deployed == nil {
		outcome, warnings := r.endTrial(ctx, req.Plugin, digest)
		promoted.Warnings, err = warnings, fmt.Errorf("promoting canary %s: %w; %s", model.ShortDigest(digest), err, outcome)
	}
	if d := promoted.Deployed; d != nil && started.Trial != nil {
		d.Module, d.Added, d.Dropped = req.Source, append(d.Added, started.Trial.Added...), append(d.Dropped, started.Trial.Dropped...)
	}
	promoted.Warnings = append(started.Warnings, promoted.Warnings...)
	return promoted, err
}

// latestFailure returns a clause with an error of that version, or "" if none is stored or the caller may not read it.
func (r canaryRun) latestFailure(ctx context.Context, plugin, digest string) string {
	for range failurePolls {
		detail, err := r.admin.Plugin(ctx, api.PluginRequest{Plugin: plugin, Span: time.Minute})
		for _, f := range detail.Failures {
			if f.SHA256 == digest {
				line, _, _ := strings.Cut(f.Text, "\n")
				return fmt.Sprintf("; its latest error is %s: %s", f.Reason, line)
			}
		}
		if err != nil || !sleep.For(ctx, rolloutPollInterval) {
			break
		}
	}
	return ""
}

var errTrialTakenOver = errors.New("another command ended or replaced its trial")

// trialWatch times the watch of a provisional verdict. The timeout bounds the wait for enough attempts, and does not shorten that watch.
type trialWatch struct {
	watched     time.Duration
	hasTimedOut bool
}

func (w *trialWatch) observe(verdict rollout.Verdict) {
	isOvertime := w.hasTimedOut && w.watched > 0
	if verdict == rollout.Provisional || isOvertime {
		w.watched += trialPollInterval
	}
}

func (w *trialWatch) isComplete() bool { return w.watched > rollout.ProvisionalWatch }

func (w *trialWatch) isLastPoll() bool { return w.hasTimedOut && (w.watched == 0 || w.isComplete()) }

// awaitEvidence polls the trial until its counts justify a promotion. An error says why they do not.
func (r canaryRun) awaitEvidence(ctx context.Context, plugin, digest string) (api.Trial, error) {
	waiting := r.out.LoggedProgress("waiting for the canary of " + plugin)
	defer waiting.End()
	deadline := time.NewTimer(r.timeout)
	defer deadline.Stop()
	poll := time.NewTicker(trialPollInterval)
	defer poll.Stop()
	var watch trialWatch
	for {
		trial, err := r.admin.PluginTrial(ctx, plugin)
		verdict := r.verdict(&trial)
		watch.observe(verdict)
		isLast := watch.isLastPoll()
		switch {
		case isTemporary(err) && !isLast: // such as a host that restarts behind a proxy
		case errors.Is(err, broker.ErrNoTrial):
			return trial, errTrialTakenOver
		case err != nil:
			return trial, err
		case trial.SHA256 != digest || trial.Status == api.TrialShadow:
			return trial, errTrialTakenOver
		case trial.Status == api.TrialAborted:
			return trial, errors.New("it was aborted after " + cmp.Or(trial.Objection, "it failed "+failuresText(&trial)))
		case trial.Status == api.RolloutRefused:
			return trial, errors.New("every host rejects it (parley plugin list shows why)")
		case verdict == rollout.Promote, verdict == rollout.Provisional && watch.isComplete():
			return trial, nil
		case isLast:
			return trial, fmt.Errorf("in %v, %s", r.timeout, r.shortfall(&trial))
		case trial.Objection != "":
			waiting.Describe(fmt.Sprintf("canary of %s: %s", plugin, trial.Objection))
		case verdict == rollout.Provisional:
			waiting.Describe(fmt.Sprintf("canary of %s: watching %s", plugin, english.Plural(trial.Waiting, "provisional result")))
		default:
			waiting.Describe(fmt.Sprintf("canary of %s: %d of %d messages succeeded, %d failed", plugin, trial.Units-trial.Failed-trial.Discarded, r.minAttempts, trial.Failed))
		}
		select {
		case <-poll.C:
		case <-deadline.C:
			watch.hasTimedOut = true
		case <-ctx.Done():
			return trial, ctx.Err()
		}
	}
}

func isTemporary(err error) bool {
	return err != nil && (broker.KindOf(err) == broker.ErrorUnavailable || broker.KindOf(err) == broker.ErrorOutcomeUnknown)
}

// endTrial ends the trial of that version and no other, even after an interruption. It returns a clause that says what is left.
func (r canaryRun) endTrial(ctx context.Context, plugin, digest string) (outcome string, warnings []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTrialTimeout)
	defer cancel()
	trial, err := r.admin.PluginTrial(ctx, plugin)
	isOver := trial.SHA256 != digest || trial.Status == api.TrialAborted || trial.Status == api.TrialShadow
	if errors.Is(err, broker.ErrNoTrial) || errors.Is(err, broker.ErrUnknownEntity) || err == nil && isOver {
		return "it is not on trial", trial.Warnings
	}
	var ended api.Rollout
	if err == nil {
		seen := &api.PluginState{SHA256: trial.Kept, Trial: digest}
		ended, err = r.admin.rollBack(ctx, api.RollbackRequest{Plugin: plugin, Seen: seen, Abort: true}, nil)
	}
	if ended.Deployed == nil {
		return fmt.Sprintf("it may still be on trial (%v), so check %s", err, english.Command("plugin trial %s", plugin)), nil
	}
	return "its trial has ended", ended.Warnings
}
