package admin

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// DeadLetters returns one page of dead letters.
func (a *Admin) DeadLetters(ctx context.Context, req api.DeadLettersRequest) (api.MessagePage, error) {
	if err := mayPeek(ctx, req.Path); err != nil {
		return api.MessagePage{}, err
	}
	return convert.MessagePage(req.Max, func(most int, yield func(api.Message) bool) (api.Skipped, error) {
		req.Max = most
		return a.EachDeadLetter(ctx, req, yield)
	})
}

// EachDeadLetter passes dead letters to yield until it returns false. It keeps only one batch in memory, and reads only the selected bodies.
func (a *Admin) EachDeadLetter(ctx context.Context, req api.DeadLettersRequest, yield func(api.Message) bool) (api.Skipped, error) {
	if err := mayPeek(ctx, req.Path); err != nil {
		return api.Skipped{}, err
	}
	matcher, err := req.Filter.Compile()
	if err != nil {
		return api.Skipped{}, err
	}
	walk := model.DeadLetterWalk{From: req.From, Most: req.Max, Wanted: matcher.Func(), Bodies: true}
	if matcher.NeedsBodies() {
		walk.Most = 0 // the broker cannot count the matches
	}
	left := req.Max
	err = a.broker.WalkDead(ctx, req.Path, walk, func(m *broker.Message) bool {
		if !matcher.MatchBody(m) {
			return true
		}
		kept := *m // the result may outlive this callback
		left--
		return yield(convert.Message(&kept)) && left != 0
	})
	return matcher.Skipped, err
}

// ScanDeadLetters calls visit with every dead letter that the filter selects. Bodies are read only to search them, and m is valid only during
// the call. req.Progress counts all dead letters, selected or not.
func (a *Admin) ScanDeadLetters(ctx context.Context, req api.DeadLetterGroupsRequest, visit func(m *broker.Message)) (api.Skipped, error) {
	matcher, err := req.Filter.Compile()
	if err = cmp.Or(mayPeek(ctx, req.Path), err); err != nil {
		return api.Skipped{}, err
	}
	err = a.scanMatches(ctx, req, matcher, visit)
	return matcher.Skipped, err
}

func (a *Admin) scanMatches(ctx context.Context, req api.DeadLetterGroupsRequest, matcher *api.Matcher, visit func(m *broker.Message)) error {
	wanted := func(m *broker.Message) bool {
		req.Progress.Add(1)
		return matcher.Match(m)
	}
	return a.broker.WalkDead(ctx, req.Path, model.DeadLetterWalk{Wanted: wanted, Bodies: matcher.NeedsBodies()}, func(m *broker.Message) bool {
		if matcher.MatchBody(m) {
			visit(m)
		}
		return true
	})
}

// selector returns the predicate for a bulk operation, which takes only whole words and sees only headers. A search of bodies is therefore done first.
func (a *Admin) selector(ctx context.Context, path string, matcher *api.Matcher) (func(*broker.Message) bool, error) {
	matcher.WholeWords = true
	if !matcher.NeedsBodies() {
		return matcher.Func(), nil
	}
	found := map[int64]bool{}
	err := a.scanMatches(ctx, api.DeadLetterGroupsRequest{Path: path}, matcher, func(m *broker.Message) { found[m.SequenceNumber] = true })
	return func(m *broker.Message) bool { return found[m.SequenceNumber] }, err
}

// DeadLetter returns one dead letter of a queue, with the output of its failed attempts.
func (a *Admin) DeadLetter(ctx context.Context, path string, seq int64) (api.Message, error) {
	if err := mayPeek(ctx, path); err != nil {
		return api.Message{}, err
	}
	found, err := a.broker.List(ctx, path, seq, 1)
	if err != nil {
		return api.Message{}, err
	}
	if len(found) == 0 || found[0].SequenceNumber != seq {
		return api.Message{}, broker.ErrUnknownMessage.With("%s has no dead letter %d", path, seq).WithHint(": see parley deadletter list")
	}
	if err := model.CheckMessageID(ctx, path, seq, found[0].MessageID); err != nil {
		return api.Message{}, err
	}
	m := convert.Message(&found[0])
	if mayRead(ctx, path) == nil { // the role listen sees messages, but no logs
		m.Failures, err = a.MessageFailures(ctx, path, m.Stored)
	}
	return m, err
}

// DeadLetterState returns the current state of a dead letter's session or conversation. It is nil if there is none.
func (a *Admin) DeadLetterState(ctx context.Context, m *broker.Message) (broker.GroupState, error) {
	source := wholeNamespace
	if m.Dead != nil {
		source = m.Dead.Source
	}
	if err := mayRead(ctx, source); err != nil {
		return nil, err
	}
	switch {
	case m.Conversation != "":
		if err := a.AuthorizeDialog(ctx, principal(ctx), api.PermissionRead, m.Conversation); err != nil {
			return nil, err
		}
		state, err := a.broker.DialogState(ctx, m.Conversation)
		if errors.Is(err, broker.ErrUnknownConversation) {
			return nil, nil
		}
		return state, err
	case m.SessionID != "" && m.Dead != nil:
		return a.broker.SessionState(ctx, m.Dead.Source, m.SessionID)
	}
	return nil, nil
}

// DeadLetterGroups counts dead letters by cause. It reads the header of every dead letter.
func (a *Admin) DeadLetterGroups(ctx context.Context, req api.DeadLetterGroupsRequest) (api.DeadLetterGroups, error) {
	if err := mayRead(ctx, req.Path); err != nil {
		return api.DeadLetterGroups{}, err
	}
	found := causes{}
	skipped, err := a.ScanDeadLetters(ctx, req, func(m *broker.Message) { found.add("", m, math.MaxInt) })
	if err != nil {
		return api.DeadLetterGroups{}, err
	}
	return api.DeadLetterGroups{Groups: found.groups(), Skipped: skipped}, nil
}

// causes counts dead letters by queue and group.
type causes map[cause]*model.DeadLetterGroup

type cause struct{ queue, group string }

// add reports false if m would start a group beyond limit.
func (c causes) add(queue string, m *broker.Message, limit int) bool {
	g := model.GroupOf(m)
	if known := c[cause{queue, g.ID}]; known != nil {
		known.Add(g)
		return true
	}
	if len(c) == limit {
		return false
	}
	kept := g // cloned, or it would pin the whole batch in memory
	kept.Reason, kept.Digest, kept.Type = strings.Clone(g.Reason), strings.Clone(g.Digest), strings.Clone(g.Type)
	c[cause{queue, g.ID}] = &kept
	return true
}

// groups returns the most frequent first.
func (c causes) groups() []api.DeadLetterGroup {
	groups := make([]api.DeadLetterGroup, 0, len(c))
	for key, g := range c {
		groups = append(groups, api.DeadLetterGroup{
			Group: g.ID, Count: g.Count, Reason: g.Reason, Pattern: g.Error, MessageType: g.Type, Digest: g.Digest,
			First: api.Time(g.First), Last: api.Time(g.Last), SequenceNumber: g.Example, Queue: key.queue,
		})
	}
	slices.SortFunc(groups, func(a, b api.DeadLetterGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), b.Last.Time().Compare(a.Last.Time()), strings.Compare(a.Group, b.Group), strings.Compare(a.Queue, b.Queue))
	})
	return groups
}
