package cases

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

func (j *workflowJob) mock(named func(Mock) bool) (Mock, bool) {
	i := slices.IndexFunc(j.mocks, named)
	if i < 0 {
		return Mock{}, false
	}
	mock := j.mocks[i]
	if slices.ContainsFunc(j.mocks[i+1:], named) {
		j.mocks = slices.Delete(j.mocks, i, i+1)
	}
	return mock, true
}

func (j *workflowJob) mockStep(name string) (result, failure string, found bool) {
	mock, found := j.mock(func(m Mock) bool { return m.Step == name })
	return cmp.Or(mock.Result, mock.Cause), mock.Error, found
}

// mockChildren gives each child that a commit has started its mock, in the order of the calls.
func (j *workflowJob) mockChildren(requests []model.Effect, timeline []api.JobStep) error {
	for _, e := range requests {
		id := e.Message.MessageID
		if _, isMocked := j.children[id]; isMocked || e.Text == model.ChildCancel {
			continue
		}
		name := timeline[slices.IndexFunc(timeline, func(s api.JobStep) bool { return s.Child != nil && s.Child.ID == id })].Name
		mock, found := j.mock(func(m Mock) bool { return m.Child == name })
		if j.isTestRun {
			mock.Pending = true
		} else if !found {
			return fmt.Errorf("the workflow starts the child %q, which has no mock; add mocks: [{child: %s, result: ...}] to the case", name, name)
		}
		j.children[id] = mock
	}
	return nil
}

// runChildren ends the children that are due, as their mocks say. To the broker each is a workflow, which can wait until it is cancelled.
func (j *workflowJob) runChildren(ctx context.Context) error {
	for {
		unit, err := j.broker.next(ctx, j.broker.children)
		if unit == nil {
			return err
		}
		m := &unit.Messages[0]
		c := &model.JournalCommit{Page: []byte("mock"), Pages: 1, Digest: "mock"}
		switch mock := j.children[m.MessageID]; {
		case m.Journal != nil && m.Journal.Cancel != broker.NotCancelled:
			c.Outcome, c.Heeded = broker.JobCancelled, m.Journal.Cancel
		case mock.Error != "":
			c.Outcome, c.Result, c.Cause = broker.JobFailed, []byte(mock.Error), model.BoundCause(mock.Cause)
		case !bool(mock.Pending):
			c.Outcome, c.Result = broker.JobCompleted, []byte(mock.Result)
		}
		commit := model.Settlement{Unit: unit, Effects: []model.Effect{{Kind: model.EffectJournal, Journal: c}}}
		if _, err := settle(ctx, j.broker.children, commit); err != nil {
			return err
		}
	}
}
