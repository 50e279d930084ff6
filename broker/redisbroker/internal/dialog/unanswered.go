package dialog

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// maxRequests is how far an initiator's sends may be ahead of its replies. One that sends more is streaming.
const maxRequests = 3

// UnansweredRequests is redisbroker.Broker.UnansweredRequests.
func (ds *Dialogs) UnansweredRequests(ctx context.Context, queue string, before time.Time, cursor uint64, known []string) (found []broker.Endpoint, next uint64, err error) {
	defer func() { err = ds.conn.Fault("look for unanswered requests of queue "+queue, err) }()
	open, next, err := ds.scanUnanswered(ctx, queue, cursor)
	if err != nil {
		return nil, 0, err
	}
	handles := slices.Clone(known)
	for handle, c := range open {
		if record.Time(c.UnansweredSince).Before(before) && !slices.Contains(known, handle) {
			handles = append(handles, handle)
		}
	}
	q, _ := ds.dir.Now().Queue(queue)
	isWorkflow := q.Settings.Jobs.On()
	if isWorkflow {
		if handles, err = ds.awaitedByTheirJobs(ctx, queue, handles); err != nil {
			return nil, 0, err
		}
	}
	initiators, err := ds.lookupMany(ctx, queue, handles)
	if err != nil {
		return nil, 0, err
	}
	if !isWorkflow {
		if initiators, err = ds.usuallyAnswered(ctx, queue, initiators); err != nil {
			return nil, 0, err
		}
	}
	byFarQueue := map[string][]broker.Endpoint{}
	for _, e := range initiators {
		isOverdue := !e.UnansweredSince.IsZero() && e.UnansweredSince.Before(before) && e.TimerDue.IsZero()
		hasArrived := e.InTransmission == 0 && e.FarHandle != ""
		if !isOverdue || !hasArrived || !isWorkflow && ds.onlySends(ctx, &e) {
			continue
		}
		if farQueue, err := ds.dir.QueueOfHandle(ctx, e.FarHandle); err == nil { // else it was deleted
			byFarQueue[farQueue] = append(byFarQueue[farQueue], e)
		}
	}
	for farQueue, waiting := range byFarQueue {
		if waiting, err = ds.withIdleTargets(ctx, farQueue, waiting); err != nil {
			return nil, 0, err
		}
		found = append(found, waiting...)
	}
	return found, next, nil
}

// scanUnanswered is one step of HSCAN. It returns, by handle, the open sides that have received nothing since they sent.
func (ds *Dialogs) scanUnanswered(ctx context.Context, queue string, cursor uint64) (map[string]record.Conversation, uint64, error) {
	fields, next, err := ds.conn.Redis().HScan(ctx, ds.conn.Keys().Prefix(queue)+"cv", cursor, "", scanCount).Result()
	found := map[string]record.Conversation{}
	for pair := range slices.Chunk(fields, 2) {
		c, _ := record.ParseConversation(pair[1])
		if wasSentByOlderHost := c.NextReceive == 0 && c.NextSend > 0; c.State == broker.StateConversing && (c.UnansweredSince != "" || wasSentByOlderHost) {
			found[pair[0]] = c
		}
	}
	return found, next, err
}

// onlySends reports whether an initiator streams, or has a contract without replies. Unlike a workflow, it does not record what it awaits.
func (ds *Dialogs) onlySends(ctx context.Context, e *broker.Endpoint) bool {
	contract, isKnown, _ := ds.dir.Contract(ctx, e.Contract) // an outage fails the next read too
	mayReply := func(sender broker.Direction) bool { return sender != broker.ByInitiator }
	isOneWay := isKnown && !slices.ContainsFunc(slices.Collect(maps.Values(contract.Messages)), mayReply)
	return isOneWay || e.NextSend-e.NextReceive > maxRequests
}

// isRequestAndReply reports whether a contract has one type for the initiator, and all others for the target.
func (ds *Dialogs) isRequestAndReply(ctx context.Context, name string) bool {
	contract, _, _ := ds.dir.Contract(ctx, name) // an outage fails the next read too
	types := map[broker.Direction]int{}
	for _, sender := range contract.Messages {
		types[sender]++
	}
	return types[broker.ByInitiator] == 1 && types[broker.ByTarget] > 0 && types[broker.ByAny] == 0
}

// usuallyAnswered returns the initiators whose contract is one of request and reply, or that have sent a message of a type to which their target's
// service has replied before. Without either, nothing tells a request from a notification.
func (ds *Dialogs) usuallyAnswered(ctx context.Context, queue string, initiators []broker.Endpoint) ([]broker.Endpoint, error) {
	if len(initiators) == 0 {
		return nil, nil
	}
	prefix, handles := ds.conn.Keys().Prefix(queue), make([]string, len(initiators))
	for i := range initiators {
		handles[i] = initiators[i].Handle
	}
	stored, err := ds.conn.Redis().HMGet(ctx, prefix+"cv", handles...).Result()
	var fields, askers []string
	for i, text := range conn.ToStrings(stored) {
		c, _ := record.ParseConversation(text)
		for entry := range strings.SplitAfterSeq(c.UnansweredTypes, ",") {
			if messageType, isEntry := strings.CutSuffix(entry, ","); isEntry {
				fields, askers = append(fields, "replies:"+record.Escape(initiators[i].FarService)+"|"+messageType), append(askers, handles[i])
			}
		}
	}
	var replies []any
	if err == nil && len(fields) > 0 {
		replies, err = ds.conn.Redis().HMGet(ctx, prefix+"meta", fields...).Result()
	}
	awaitsReply := map[string]bool{}
	for i, reply := range replies {
		awaitsReply[askers[i]] = awaitsReply[askers[i]] || reply != nil
	}
	return slices.DeleteFunc(initiators, func(e broker.Endpoint) bool { return !awaitsReply[e.Handle] && !ds.isRequestAndReply(ctx, e.Contract) }), err
}

// awaitedByTheirJobs returns those endpoints of workflows on which the job waits for a message. The others have sent one, and gone on.
func (ds *Dialogs) awaitedByTheirJobs(ctx context.Context, queue string, handles []string) (awaited []string, err error) {
	if len(handles) == 0 {
		return nil, nil
	}
	prefix := ds.conn.Keys().Prefix(queue)
	links, err := ds.conn.Redis().HMGet(ctx, prefix+layout.KeyDialogs, handles...).Result()
	if err != nil {
		return nil, err
	}
	pipe, pending, signals := ds.conn.Redis().Pipeline(), make([]*redis.StringCmd, len(handles)), make([]string, len(handles))
	for i, link := range conn.ToStrings(links) {
		if fields := strings.SplitN(link, "|", 4); len(fields) == 4 {
			number, _, _ := strings.Cut(fields[1], "-")
			pending[i], signals[i] = pipe.HGet(ctx, prefix+layout.KeyRecord+number, layout.FieldPending), fields[2]
		}
	}
	if _, err := pipe.Exec(ctx); err != nil && !server.IsNil(err) {
		return nil, err
	}
	for i, handle := range handles {
		if pending[i] != nil && record.AwaitsSignal(pending[i].Val(), signals[i]) {
			awaited = append(awaited, handle)
		}
	}
	return awaited, nil
}

// withIdleTargets returns the initiators whose target has consumed everything, and has done nothing that could lead to a reply.
func (ds *Dialogs) withIdleTargets(ctx context.Context, farQueue string, initiators []broker.Endpoint) ([]broker.Endpoint, error) {
	var handles, groups []string
	for i := range initiators {
		handles = append(handles, initiators[i].FarHandle)
	}
	targets, err := ds.lookupMany(ctx, farQueue, handles)
	targets = slices.DeleteFunc(targets, func(e broker.Endpoint) bool {
		return e.State != broker.StateConversing || e.Waiting+e.InTransmission > 0 || !e.TimerDue.IsZero()
	})
	if err != nil || len(targets) == 0 {
		return nil, err
	}
	for i := range targets {
		groups = append(groups, record.DialogGroup(targets[i].Group))
	}
	delegating, err := ds.delegatingGroups(ctx, farQueue, groups)
	isIdle := map[string]bool{}
	for i := range targets {
		isIdle[targets[i].Handle] = !delegating[groups[i]]
	}
	return slices.DeleteFunc(initiators, func(e broker.Endpoint) bool { return !isIdle[e.FarHandle] }), err
}

// delegatingGroups marks the groups in which a service awaits an answer itself. Nothing lists the conversations of a group, so on a queue with
// more than one step of a scan reads, any other conversation in the group counts.
func (ds *Dialogs) delegatingGroups(ctx context.Context, queue string, groups []string) (map[string]bool, error) {
	sizes, err := ds.conn.Redis().HMGet(ctx, ds.conn.Keys().Prefix(queue)+"gr", groups...).Result()
	marked := map[string]bool{}
	for i, size := range conn.ToStrings(sizes) {
		if !strings.HasSuffix(size, "|1") {
			marked[groups[i]] = true
		}
	}
	if err != nil || len(marked) == 0 {
		return marked, err
	}
	own, next, err := ds.scanUnanswered(ctx, queue, 0)
	if next == 0 {
		clear(marked)
	}
	for _, c := range own {
		marked[c.Lock] = true
	}
	return marked, err
}
