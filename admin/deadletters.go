package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
)

// DeadLetters returns one page of dead letters.
func (a *Admin) DeadLetters(ctx context.Context, req api.DeadLettersRequest) (api.MessagePage, error) {
	size := cmp.Or(req.Max, api.DefaultPageSize)
	if size < 0 {
		return api.MessagePage{}, broker.ErrInvalid.With("max must be at least 1, got %d", size)
	}
	req.Max = size + 1
	var messages []api.Message
	skipped, err := a.EachDeadLetter(ctx, req, func(m api.Message) bool {
		messages = append(messages, m)
		return true
	})
	return api.NewMessagePage(messages, size, skipped), err
}

// EachDeadLetter passes dead letters to yield until it returns false. It keeps only one batch in memory, and reads only the selected bodies.
func (a *Admin) EachDeadLetter(ctx context.Context, req api.DeadLettersRequest, yield func(api.Message) bool) (api.Skipped, error) {
	matcher, err := req.Filter.Compile()
	if err != nil {
		return api.Skipped{}, err
	}
	walk := broker.DeadLetterWalk{From: req.From, Most: req.Max, Wanted: matcher.Func(), Bodies: true}
	err = a.broker.WalkDead(ctx, req.Path, walk, func(m *broker.Message) bool {
		kept := *m // the result may outlive this callback
		return yield(api.NewMessage(&kept))
	})
	return matcher.Skipped, err
}

// DeadLetter returns one dead letter of a queue.
func (a *Admin) DeadLetter(ctx context.Context, path string, seq int64) (api.Message, error) {
	found, err := a.broker.List(ctx, path, seq, 1)
	if err != nil {
		return api.Message{}, err
	}
	if len(found) == 0 || found[0].SequenceNumber != seq {
		return api.Message{}, broker.ErrUnknownMessage.With("%s has no dead letter %d: see parley deadletter list", path, seq)
	}
	return api.NewMessage(&found[0]), nil
}

// DeadLetterState returns the current state of a dead letter's session or conversation. It is nil if there is none.
func (a *Admin) DeadLetterState(ctx context.Context, m *broker.Message) (broker.GroupState, error) {
	switch {
	case m.Conversation != "":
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
	matcher, err := req.Filter.Compile()
	if err != nil {
		return api.DeadLetterGroups{}, err
	}
	byID := map[string]*broker.DeadLetterGroup{}
	err = a.broker.WalkDead(ctx, req.Path, broker.DeadLetterWalk{Wanted: matcher.Func()}, func(m *broker.Message) bool {
		req.Progress.Add(1)
		g := broker.GroupOf(m)
		if known := byID[g.ID]; known != nil {
			known.Add(g)
			return true
		}
		// Cloning keeps a group from pinning the whole batch in memory.
		g.Reason, g.Digest, g.Type = strings.Clone(g.Reason), strings.Clone(g.Digest), strings.Clone(g.Type)
		byID[g.ID] = &g
		return true
	})
	if err != nil {
		return api.DeadLetterGroups{}, err
	}
	result := api.DeadLetterGroups{Groups: []api.DeadLetterGroup{}, Skipped: matcher.Skipped}
	for _, g := range slices.SortedFunc(maps.Values(byID), mostFrequentFirst) {
		result.Groups = append(result.Groups, api.DeadLetterGroup{
			Group: g.ID, Count: g.Count, Reason: g.Reason, Pattern: g.Error, MessageType: g.Type, Digest: g.Digest,
			First: api.Time(g.First), Last: api.Time(g.Last), SequenceNumber: g.Example,
		})
	}
	return result, nil
}

func mostFrequentFirst(a, b *broker.DeadLetterGroup) int {
	return cmp.Or(cmp.Compare(b.Count, a.Count), b.Last.Compare(a.Last), strings.Compare(a.ID, b.ID))
}
