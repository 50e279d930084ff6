package deadletter

import (
	"context"
	"slices"
	"strconv"

	"parley/broker"
	"parley/broker/redisbroker/internal/publish"
	"parley/internal/model"
)

// prepare returns the argument that resubmits each dead letter, and for those that must stay, why. The argument is the letter's number, followed
// by a new header if a subscription's rule failed on it and now has an action for it.
func (d *DeadLetters) prepare(ctx context.Context, path string, letters []*broker.Message) (args []string, stay []error, err error) {
	if stay, err = d.stay(ctx, path, letters); err != nil {
		return nil, nil, err
	}
	_, queue := d.conn.Keys().DeadPrefix(path)
	needsRule := func(m *broker.Message) bool { return !isTransfer(path) && publish.FailedInRule(queue, m) }
	if slices.ContainsFunc(letters, needsRule) { // another process has probably just fixed the rule
		if err := d.dir.Load(ctx); err != nil {
			return nil, nil, err
		}
	}
	args = make([]string, len(letters))
	for i, m := range letters {
		var header string
		if stay[i] == nil && needsRule(m) {
			header, stay[i] = d.reroute(ctx, path, queue, m)
			if model.Unanswered(stay[i]) {
				return nil, nil, stay[i]
			}
		}
		if args[i] = strconv.FormatInt(m.SequenceNumber, 10); header != "" {
			args[i] += "|" + header
		}
	}
	return args, stay, nil
}

func (d *DeadLetters) reroute(ctx context.Context, path, subscription string, m *broker.Message) (header string, err error) {
	topic, _, _ := broker.SplitSubscription(subscription)
	if m, err = d.forRules(ctx, path, m, topic); err != nil {
		return "", err
	}
	return d.topics.Reroute(ctx, subscription, m)
}

// forRules returns the dead letter m of path with its body, if that was left out and a rule of the topic reads it.
func (d *DeadLetters) forRules(ctx context.Context, path string, m *broker.Message, topic string) (*broker.Message, error) {
	readsBody, err := d.topics.ReadsBody(ctx, topic)
	if !readsBody || m.Body != nil || m.Omitted == 0 {
		return m, err
	}

	list, err := d.messages.Peek(ctx, deadPath(path), m.SequenceNumber, 1)
	if len(list) == 0 || list[0].SequenceNumber != m.SequenceNumber { // it has just gone, so nothing is resubmitted
		return m, err
	}
	return &list[0], nil
}

// resubmitBytes is the most that resubmitting m, whose body is left out, adds to a script call's work.
func resubmitBytes(queue string, m *broker.Message) int {
	if publish.FailedInRule(queue, m) {
		return m.Omitted + model.MaxHeaderSize
	}
	return m.Omitted
}
