package guest

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/tetratelabs/wazero/sys"

	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/meter"
	"parley/internal/runner/outbound"
	"parley/internal/text/limittext"
	"parley/sdk/abi"
)

// settle converts the handler's return code to a settlement, and reports whether the instance may be reused.
func (in *instance) settle(res *host.Result, answer int32) (keep bool) {
	s := &res.Settlement
	if in.failCause != "" && in.inv.Unit.Messages[0].IsJob() {
		s.Cause = model.BoundCause(in.failCause)
	}
	switch answer {
	case abi.Commit:
		in.flushOutput()
		in.failuresInRow = 0
		s.Verdict, s.Effects = model.VerdictCommit, in.effects
		return true
	case abi.DeadLetter:
		s.Verdict, s.Reason, s.Description = model.VerdictDeadLetter, in.reason, in.description
		return true // the handler returned normally; only its staged effects are dropped
	}
	text := in.failText
	if text == "" {
		text = in.blame(fmt.Sprintf("the handler returned %d", answer))
	}
	in.rollback(res, model.ReasonHandlerError, text)
	return in.postponeReturned(res) || in.survivesFailure() // an outage must not destroy every instance
}

// rollback sets res to a rollback with the given reason.
func (in *instance) rollback(res *host.Result, reason, text string) {
	s := &res.Settlement
	if in.denied != "" && reason == model.ReasonHandlerError {
		reason, text = model.ReasonCapabilityDenied, fmt.Sprintf("the plugin lacks the capability %s: %s", in.describeDenial(), text)
		if in.inv != nil { // a module can also fail while it starts
			in.inv.Workflow.LacksGrant()
		}
	}
	if in.deniedAddress != "" && reason == model.ReasonHandlerError {
		if reason = model.ReasonCapabilityDenied; !strings.Contains(text, in.deniedAddress) {
			text = in.deniedAddress + ": " + text
		}
	}
	s.Verdict, s.FailReason, s.FailText, s.Pause = model.VerdictRollback, reason, text, in.pause
}

// describeDenial names the missing capability, and how to grant it.
func (in *instance) describeDenial() string {
	text, remedy := string(in.denied), ""
	if in.plugin.opts.DenialRemedy != nil {
		remedy = in.plugin.opts.DenialRemedy(in.denied)
	}
	if remedy != "" {
		text += " (" + remedy + ")"
	}
	return in.secrets.hide(text, false, false)
}

// nameExceededLimit adds to an error the limit that a call has exceeded, since libraries replace that error with one such as "Connection error.".
func (in *instance) nameExceededLimit(s *model.Settlement) {
	text := &s.FailText
	if s.Verdict == model.VerdictDeadLetter {
		text = &s.Description
	}
	if r := in.refusal; (r.no == abi.ErrTooLarge || r.no == abi.ErrType) && strings.Contains(*text, r.no.Name()) && !strings.Contains(*text, r.said) {
		*text = strings.Replace(*text, firstLine(*text), firstLine(*text)+" ("+r.said+")", 1) // the guest only got the code
	}
	*text = in.refusal.nameForeignConversation(*text)
	if *text == "" || in.exceededLimit == nil {
		return
	}
	if cause := in.redact(in.exceededLimit.Error()); !strings.Contains(*text, cause) {
		*text += " (an HTTP call failed: " + cause + ")"
	}
}

// settleError turns the error of a guest call into a settlement. The instance is never used again.
func (in *instance) settleError(res *host.Result, err error) {
	limits := &in.plugin.opts.Limits
	var exit *sys.ExitError
	var stopped *outbound.StoppedError
	hasReturned := false // by way of an exit code
	if t := in.telemetry; t != nil {
		defer func() { t.isCutShort = !hasReturned }()
	}
	switch {
	case errors.As(err, &stopped):
		in.rollback(res, model.ReasonHandlerError, in.redact(stopped.Error()))
	case errors.Is(err, errReleased):
		res.Settlement.Verdict = model.VerdictRelease
	case errors.Is(err, errNoAnswer):
		res.Settlement.Verdict, res.Fault = model.VerdictRelease, in.noAnswer()
	case errors.Is(err, meter.ErrDeadlineExceeded) && in.stepTimeout > 0:
		in.rollback(res, model.ReasonDeadlineExceeded, fmt.Sprintf("timed out after %v", in.stepTimeout))
		in.postponeTimedOut(res)
	case errors.Is(err, meter.ErrDeadlineExceeded):
		text := fmt.Sprintf("stopped after its time limit of %v", limits.Time)
		if in.statement != nil {
			text += ", during an SQL statement"
		}
		in.rollback(res, model.ReasonDeadlineExceeded, text+"; "+limittext.Raise("time", 2*limits.Time))
		in.postponeTimedOut(res)
	case errors.Is(err, meter.ErrFuelExhausted):
		in.rollback(res, model.ReasonFuelExhausted, fmt.Sprintf("stopped after its limit of %d work units; %s", limits.Fuel, limittext.Raise("fuel", 2*limits.Fuel)))
	case errors.Is(err, errStack):
		in.rollback(res, model.ReasonStackOverflow, fmt.Sprintf("stack overflow: more than %d MiB of call stack", maxStack>>20))
	case errors.Is(err, errEffectLimit):
		remedy := limittext.RaiseSize("effect_bytes", max(limits.EffectBytes, in.effectBytes))
		if len(in.effects) >= limits.Effects {
			remedy = limittext.Raise("effects", 10*limits.Effects)
		}
		in.rollback(res, model.ReasonEffectLimit, fmt.Sprintf("at most %d effects of %d bytes may be staged; %s", limits.Effects, limits.EffectBytes, remedy))
	case errors.Is(err, errDenied):
		in.rollback(res, model.ReasonHandlerError, "it was stopped there")
	case errors.Is(err, errHostCalls):
		in.rollback(res, model.ReasonHostCallLimit, fmt.Sprintf("at most %d host calls may be made; %s", limits.HostCalls, limittext.Raise("host_calls", 10*limits.HostCalls)))
	case errors.Is(err, errReplyLimit):
		in.rollback(res, model.ReasonOutputLimit, fmt.Sprintf("a reply may have at most %d bytes; %s", limits.Reply, limittext.RaiseSize("reply", max(int64(limits.Reply), in.stdout.total))))
	case errors.As(err, &exit) && exit.ExitCode() == 0:
		hasReturned = true
		in.flushOutput()
		res.Settlement.Verdict, res.Settlement.Effects = model.VerdictCommit, in.effects
	case exit != nil && exit.ExitCode() == uint32(abi.DeadLetter) && in.reason != "": // without a reason, 2 is a Go panic
		hasReturned = true
		res.Settlement.Verdict, res.Settlement.Reason, res.Settlement.Description = model.VerdictDeadLetter, in.reason, in.description
	case in.memory.refused:
		res.Trap = trapText(err)
		in.rollback(res, model.ReasonMemoryLimit, fmt.Sprintf("it needs more memory than its limit of %s: %s; it asked for %s, so %s", mib(limits.pages()),
			firstLine(res.Trap), mebibytes(int64(in.memory.wanted)+1<<20-1), limittext.RaiseSize("memory", int64(in.memory.wanted-1))))
	case exit != nil:
		in.rollback(res, model.ReasonHandlerError, in.exitText(exit.ExitCode()))
		if exit.ExitCode() == 1 { // how a command, or AssemblyScript, returns a rollback; a Go panic exits with 2
			hasReturned = true
			in.postponeReturned(res)
		}
	default:
		res.Trap = trapText(err)
		reason := model.ReasonTrap
		if strings.HasSuffix(firstLine(res.Trap), "stack overflow") { // the interpreter's own limit; "start function: " may be in front
			reason = model.ReasonStackOverflow
		}
		if strings.HasPrefix(in.failText, "stack overflow") { // a script engine reaches its own limit first
			in.rollback(res, model.ReasonStackOverflow, in.failText)
			return
		}
		text := firstLine(res.Trap)
		if said := cmp.Or(in.failText, lastWords(in.stderr.said())); said != "" {
			text += ": " + said
		}
		in.rollback(res, reason, text)
	}
}

// noAnswer returns the fault for an attempt that ended because the broker did not answer.
func (in *instance) noAnswer() error {
	if in.unanswered != "" {
		return fmt.Errorf("%w: %s", model.ErrNoAnswer, in.unanswered)
	}
	return fmt.Errorf("%w within its time limit of %v", model.ErrNoAnswer, in.plugin.opts.Limits.Time)
}

// exitText describes the guest's exit code and its last output.
func (in *instance) exitText(code uint32) string {
	text := fmt.Sprintf("exit code %d", code)
	if said := cmp.Or(in.failText, lastWords(in.stderr.said())); said != "" {
		return text + ": " + said
	}
	return in.blame(text)
}

// lastWords returns the end of the output. For a Go panic it starts at the panic, whose message the stack trace would otherwise push out.
func lastWords(said string) string {
	for _, mark := range []string{"panic: ", "fatal error: "} {
		if i := strings.LastIndex("\n"+said, "\n"+mark); i >= 0 {
			said = said[i:]
			return strings.TrimSpace(strings.ToValidUTF8(said[:min(len(said), exitTail)], ""))
		}
	}
	said = strings.TrimSpace(said)
	return strings.ToValidUTF8(said[max(len(said)-exitTail, 0):], "")
}

const (
	exitTail  = 1024    // bytes of stderr in the error text of an exit
	trapLimit = 4 << 10 // bytes of a trap with its stack
)

// trapText is what wazero says about a trap, bounded and without its prefix.
func trapText(err error) string { return boundedTrap(strings.TrimPrefix(err.Error(), "wasm error: ")) }

func boundedTrap(text string) string {
	return strings.ToValidUTF8(text[:min(len(text), trapLimit)], "\uFFFD")
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return line
}

// collect adds what the guest printed and logged to res.
func (in *instance) collect(res *host.Result) {
	in.endStatement()
	in.nameExceededLimit(&res.Settlement)
	in.explainFileError(&res.Settlement)
	if in.telemetry != nil && !in.telemetry.isShared {
		defer renumberSpans(res)
	}
	in.collectTelemetry(res)
	if in.http != nil {
		res.Calls = in.http.End()
		res.Usage, in.http = in.http.Usage(), nil
	}
	in.addUsage(&res.Usage)
	if in.logs.empty() && in.stdout.total == 0 && in.stderr.total == 0 {
		return
	}
	if res.Settlement.Verdict == model.VerdictRollback { // it may have the stack of a panic in the replay
		in.stderr.origins.keepReplayed()
	}
	now := in.now()
	res.Logs = in.logs.take(now)
	res.Logs = in.stdout.lines(res.Logs, now, levelStdout, "stdout")
	res.Logs = in.stderr.lines(res.Logs, now, levelStderr, "stderr")
}
