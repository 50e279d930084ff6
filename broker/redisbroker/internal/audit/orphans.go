package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
)

// child is an unfinished job that a workflow has started.
type child struct{ uid, escapedID, parentQueue, parentID string }

// orphans returns the children on queue that can still run although no workflow awaits them, and cancels them if asked to. The parents may be in
// other slots, so it reads them first and the children last: a child that is still running then was not just being cancelled.
func (au *Auditor) orphans(ctx context.Context, queue string, children []child, cancel bool) ([]broker.Difference, error) {
	if err := au.awaitFences(ctx, children); errors.Is(err, conn.ErrFenced) && !cancel {
		return nil, nil // a restored snapshot is audited before its hosts start
	} else if err != nil {
		return nil, err
	}
	suspects, err := au.notAwaited(ctx, queue, children)
	if err == nil {
		err = au.awaitFences(ctx, suspects) // their parents' server may have changed in between
	}
	if err != nil || len(suspects) == 0 {
		return nil, au.conn.Fault("find the parents of the jobs of "+queue, err)
	}
	args := []any{au.conn.Now(), record.Flag(cancel), record.Escape(au.conn.Actor(ctx))}
	for _, c := range suspects {
		args = append(args, c.uid)
	}
	ids, err := au.conn.RepeatStrings(ctx, "job_orphans", au.conn.Keys().Prefix(queue)+"meta", args...)
	var found []broker.Difference
	for i, id := range ids {
		if id != "" {
			want := fmt.Sprintf("job %s awaited by job %s of queue %s", record.Unescape(id), suspects[i].parentID, suspects[i].parentQueue)
			found = append(found, broker.Difference{Queue: queue, Rule: "an unfinished child has its parent", Want: want, Got: "no such workflow awaits children"})
		}
	}
	return found, err
}

// awaitFences fails if the queue of a parent stays behind the recovery fence, since a sweep may yet restore that parent.
func (au *Auditor) awaitFences(ctx context.Context, children []child) error {
	asked := map[string]bool{}
	for _, c := range children {
		if asked[c.parentQueue] {
			continue
		}
		asked[c.parentQueue] = true
		if _, err := au.conn.RepeatStrings(ctx, "job_orphans", au.conn.Keys().Prefix(c.parentQueue)+"meta", au.conn.Now(), "", ""); err != nil {
			return err
		}
	}
	return nil
}

// notAwaited returns the children whose parent is gone or has no open children, unless a cancel may be on its way from there.
func (au *Auditor) notAwaited(ctx context.Context, queue string, children []child) (suspects []child, err error) {
	numbers, err := au.conn.PipeEach(ctx, children, func(pipe redis.Pipeliner, c child) *redis.SliceCmd {
		return pipe.HMGet(ctx, au.conn.Keys().Prefix(c.parentQueue)+layout.KeyIDs, record.Escape(c.parentID))
	})
	if err != nil {
		return nil, err
	}

	pipe := au.conn.Redis().Pipeline()
	parents, inTransit := make([]catalog.JobCmd, len(children)), make([]*redis.IntCmd, len(children))
	for i, c := range children {
		prefix := au.conn.Keys().Prefix(c.parentQueue)
		number, _ := numbers[i].Val()[0].(string)
		parents[i] = catalog.ReadJob(ctx, pipe, prefix, number, layout.FieldState, layout.FieldFlow, layout.FieldHeard+c.escapedID)
		inTransit[i] = pipe.XLen(ctx, prefix+"tx:queue:"+record.Escape(queue))
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	for i, c := range children {
		parent := parents[i].Fields()
		_, hadCompleted := parent[layout.FieldHeard+c.escapedID] // the child completed in writes that Redis lost, so it must finish and not be undone
		if !awaitsChildren(parent[layout.FieldState], parent[layout.FieldFlow]) && !hadCompleted && inTransit[i].Val() == 0 {
			suspects = append(suspects, c)
		}
	}
	return suspects, nil
}

// awaitsChildren reports whether a workflow has open children, given two fields of its job record.
func awaitsChildren(state, flow string) bool {
	isUnfinished := state == "active" || state == "waiting" || state == "dead" || state == "scheduled"
	return isUnfinished && record.ParseFlow(flow).Children
}

// Deleting runs remove, which deletes a queue, and then cancels the children that the queue's workflows have left on other queues.
func (au *Auditor) Deleting(ctx context.Context, queue string, remove func() error) error {
	queue = broker.EntityName(queue)
	workflows, err := au.conn.Redis().Exists(ctx, au.conn.Keys().Prefix(queue)+layout.KeyPins).Result()
	if err != nil {
		return au.conn.Fault("delete queue "+queue, err)
	}
	if err := remove(); err != nil || workflows == 0 {
		return err
	}
	if err := au.cancelChildrenOf(ctx, queue); err != nil {
		return fmt.Errorf("queue %q is deleted, but the children of its workflows may go on; cancel them with parley audit --repair: %w", queue, err)
	}
	return nil
}

func (au *Auditor) cancelChildrenOf(ctx context.Context, deleted string) error {
	queues, err := au.dir.QueueNames(ctx)
	for i := 0; err == nil && i < len(queues); i++ {
		err = au.eachJobPage(ctx, queues[i], unfinishedIndexes, false, func(p page) error {
			left := slices.DeleteFunc(p.children, func(c child) bool { return c.parentQueue != deleted })
			_, err := au.orphans(ctx, queues[i], left, true)
			return err
		})
	}
	return err
}
