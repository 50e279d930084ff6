package guest

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/sdk/abi"
)

// replyType is the config key that names the message type of a command's replies.
const replyType = "reply_type"

// runCommand makes one attempt with a WASI command: one fresh instance for each message of the unit, its body on stdin, its
// metadata in the environment. What it writes to stdout is the reply on the message's conversation, or its job's result. The first
// message that fails rolls the whole unit back.
func (p *Plugin) runCommand(ctx context.Context, inv *host.Invocation) (res host.Result) {
	res.Settlement = model.Settlement{Unit: inv.Unit, Verdict: model.VerdictCommit}
	left := p.opts.Limits.Time
	reported := &telemetry{isShared: true} // and so are its limits and the numbers of its spans
	for i := range inv.Unit.Messages {
		one := p.runMessage(ctx, inv, &inv.Unit.Messages[i], &left, reported)
		one.Settlement.Effects = append(res.Settlement.Effects, one.Settlement.Effects...)
		one.Logs = append(res.Logs, one.Logs...)
		one.Calls = append(res.Calls, one.Calls...)
		one.Usage = greaterUsage(one.Usage, res.Usage)
		one.Fuel += res.Fuel
		one.Elapsed += res.Elapsed
		res = one
		if res.Settlement.Verdict != model.VerdictCommit {
			res.Settlement.Effects = nil
			break
		}
	}
	renumberSpans(&res)
	return res
}

// runMessage runs the command for one message, and takes its time from left; instance startup does not count towards it.
func (p *Plugin) runMessage(ctx context.Context, inv *host.Invocation, m *broker.Message, left *time.Duration, reported *telemetry) host.Result {
	in, err := p.instantiate(ctx, inv, p.deadline(), messageVariables(inv, m, p.opts.Config))
	in.telemetry = reported
	if err != nil {
		return in.giveUp(inv, err)
	}
	defer in.close()
	var res host.Result
	replies := m.IsJob() || m.Conversation != "" && (m.Kind == broker.KindApp || m.Kind == broker.KindDialogTimer || m.Kind == 0)
	if replies {
		in.replies, in.stdout.limit = true, p.opts.Limits.Reply
	}
	in.stdin = m.Body
	in.freezeTime()
	main := in.module.ExportedFunction(abi.Start)
	in.calls = callStack(main)
	in.awaitTurnIfGreedy()
	in.begin(ctx, p.opts.Limits.Fuel, mono()+int64(*left))
	err = main.CallWithStack(&in.call, nil)
	res.Fuel, res.Elapsed = in.end()
	*left -= res.Elapsed - time.Duration(in.forOthers)
	in.endLines()
	res.Settlement.Unit = inv.Unit
	if err != nil {
		in.settleError(&res, err)
	} else {
		in.settle(&res, abi.Commit)
	}
	in.excuseFailure(&res)
	replyBytes := 0
	if replies {
		in.reply(&res, m)
		replyBytes = int(in.stdout.total)
		in.stdout.reset()
	}
	in.collect(&res)
	res.Usage.Reply = replyBytes
	in.memory.report(in.held.stack)
	in.addStopStack(ctx, &res, err)
	return res
}

// reply stages the command's stdout as its reply, if it commits.
func (in *instance) reply(res *host.Result, m *broker.Message) {
	if res.Settlement.Verdict != model.VerdictCommit || in.stdout.total == 0 {
		return
	}
	if in.stdout.total > int64(in.plugin.opts.Limits.Reply) {
		in.settleError(res, errReplyLimit)
		res.Settlement.Effects = nil
		return
	}
	output := slices.Clone(in.stdout.kept())
	e := model.Effect{Kind: model.EffectSend, Conversation: m.Conversation, Message: broker.Outgoing{Type: in.plugin.opts.Config[replyType], Body: output}}
	if m.IsJob() {
		e = model.Effect{Kind: model.EffectJobResult, Queue: in.inv.Queue, Value: output}
	}
	n, stop := in.stageReply(e)
	switch {
	case stop != nil:
		in.settleError(res, stop)
	case abi.Errno(n) == abi.ErrConversationState && len(in.inv.Unit.Messages) == 1: // no retry can fix it, and rollbacks would turn the queue off
		s := &res.Settlement
		s.Verdict, s.Reason, s.Description = model.VerdictDeadLetter, broker.ErrConversationEnded.Reason, "the reply was rejected: "+in.said
	case n < 0:
		in.rollback(res, model.ReasonHandlerError, fmt.Sprintf("the reply was rejected: %s", in.said))
	}
	if stop != nil || n < 0 {
		res.Settlement.Effects = nil
		return
	}
	res.Settlement.Effects = in.effects
}

// stageReply stages e outside a guest call. There is no guest to stop, so it returns the error that would have stopped it.
func (in *instance) stageReply(e model.Effect) (n int64, stop error) {
	defer func() {
		switch r := recover().(type) {
		case nil:
		case error:
			stop = r
		default:
			stop = fmt.Errorf("%v", r)
		}
	}()
	return in.stage(e), nil
}

// messageVariables returns the environment variables that describe a message to the command.
func messageVariables(inv *host.Invocation, m *broker.Message, config map[string]string) map[string]string {
	vars := map[string]string{
		"PARLEY_QUEUE":           inv.Queue,
		"PARLEY_ATTEMPT":         strconv.Itoa(inv.Attempt),
		"PARLEY_MESSAGE_ID":      m.MessageID,
		"PARLEY_MESSAGE_TYPE":    m.Type,
		"PARLEY_MESSAGE_KIND":    kindName(m.Kind),
		"PARLEY_SEQUENCE_NUMBER": strconv.FormatInt(m.SequenceNumber, 10),
		"PARLEY_DELIVERY_COUNT":  strconv.Itoa(m.DeliveryCount),
		"PARLEY_SESSION_ID":      m.SessionID,
		"PARLEY_CONVERSATION":    m.Conversation,
		"PARLEY_GROUP":           m.Group,
		"PARLEY_SERVICE":         m.Service,
		"PARLEY_FAR_SERVICE":     m.FarService,
		"PARLEY_CONTRACT":        m.Contract,
		"TRACEPARENT":            inv.Traceparent(),

		"PARLEY_CONTENT_TYPE":        m.ContentType,
		"PARLEY_CORRELATION_ID":      m.CorrelationID,
		"PARLEY_PARTITION_KEY":       m.PartitionKey,
		"PARLEY_REPLY_TO":            m.ReplyTo,
		"PARLEY_REPLY_TO_SESSION_ID": m.ReplyToSessionID,
		"PARLEY_SUBJECT":             m.Subject,
		"PARLEY_TO":                  m.To,
	}
	addVariables(vars, "PARLEY_PROPERTY_", m.Properties)
	addVariables(vars, "PARLEY_CONFIG_", config)
	vars["PARLEY_PROPERTIES"], vars["PARLEY_PROPERTIES_BASE64"] = propertiesJSON(m)
	return vars
}

// addVariables adds a variable for each value. If several names map to the same variable, the first in byte order wins.
func addVariables(vars map[string]string, prefix string, values map[string]string) {
	for _, k := range slices.Sorted(maps.Keys(values)) {
		name := prefix + variable(k)
		if _, taken := vars[name]; !taken {
			vars[name] = values[k]
		}
	}
}

// propertiesJSON returns the sender's properties under their own names as two JSON objects: one of strings, numbers and booleans, and one
// of non-UTF-8 values in base64. An empty object is returned as "".
func propertiesJSON(m *broker.Message) (texts, others string) {
	text, other := map[string]any{}, map[string][]byte{}
	for k := range m.Properties {
		if broker.SystemProperty(k) {
			continue
		}
		if v, ok := m.PropertyJSON(k); ok {
			text[k] = v
		} else {
			other[k] = []byte(m.Properties[k])
		}
	}
	if len(text) > 0 {
		texts = jsonText(text)
	}
	if len(other) > 0 {
		others = jsonText(other)
	}
	return texts, others
}

func jsonText(v any) string {
	var b strings.Builder
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(v) // a map of texts, literals or bytes always encodes
	return strings.TrimSuffix(b.String(), "\n")
}

// variable converts name to an environment variable name: letters in upper case, digits, and underscores for the rest.
func variable(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z':
			return r - 'a' + 'A'
		case r >= 'A' && r <= 'Z', r >= '0' && r <= '9':
			return r
		}
		return '_'
	}, name)
}
