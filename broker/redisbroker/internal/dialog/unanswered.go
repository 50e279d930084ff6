package dialog

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// maxRequests is how far an initiator's sends may be ahead of its replies. One that sends more is streaming.
const maxRequests = 3

// UnansweredRequests is one step of a scan over the conversations of a queue, which starts and ends with the cursor 0. Given handles, it examines
// only those. It returns the requests from before that time. Initiators with a timer, and those that only send, are left out.
func (ds *Dialogs) UnansweredRequests(ctx context.Context, queue string, before time.Time, cursor uint64, handles []string) (found []model.UnansweredRequest, next uint64, err error) {
	defer func() { err = ds.conn.Fault("look for unanswered requests of queue "+queue, err) }()
	if len(handles) == 0 {
		var open map[string]record.Conversation
		if open, next, err = ds.scanOpen(ctx, queue, cursor); err != nil {
			return nil, 0, err
		}
		for handle, c := range open {
			if awaitsReply(&c) && record.Time(c.UnansweredSince).Before(before) {
				handles = append(handles, handle)
			}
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
		requests, err := ds.withIdleTargets(ctx, farQueue, waiting)
		if err != nil {
			return nil, 0, err
		}
		found = append(found, requests...)
	}
	return found, next, nil
}

// scanOpen is one step of HSCAN. It returns the open sides by handle.
func (ds *Dialogs) scanOpen(ctx context.Context, queue string, cursor uint64) (map[string]record.Conversation, uint64, error) {
	fields, next, err := ds.conn.Redis().HScan(ctx, ds.conn.Keys().Prefix(queue)+"cv", cursor, "", scanCount).Result()
	open := make(map[string]record.Conversation, len(fields)/2)
	for pair := range slices.Chunk(fields, 2) {
		open[pair[0]], _ = record.ParseConversation(pair[1])
	}
	return open, next, err
}

// awaitsReply reports whether a side has received nothing since it sent.
func awaitsReply(c *record.Conversation) bool {
	wasSentByOlderHost := c.NextReceive == 0 && c.NextSend > 0
	return c.State == broker.StateConversing && (c.UnansweredSince != "" || wasSentByOlderHost)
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
	hasAsked := map[string]bool{}
	for i, reply := range replies {
		hasAsked[askers[i]] = hasAsked[askers[i]] || reply != nil
	}
	return slices.DeleteFunc(initiators, func(e broker.Endpoint) bool { return !hasAsked[e.Handle] && !ds.isRequestAndReply(ctx, e.Contract) }), err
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
	pipe, jobs, signals := ds.conn.Redis().Pipeline(), map[int]catalog.JobCmd{}, make([]string, len(handles))
	for i, link := range conn.ToStrings(links) {
		if fields := strings.SplitN(link, "|", 4); len(fields) == 4 {
			number, _, _ := strings.Cut(fields[1], "-")
			jobs[i], signals[i] = catalog.ReadJob(ctx, pipe, prefix, number, layout.FieldPending), fields[2]
		}
	}
	if _, err := pipe.Exec(ctx); err != nil {
		return nil, err
	}
	for i, handle := range handles {
		if job, isLinked := jobs[i]; isLinked && record.AwaitsSignal(job.Fields()[layout.FieldPending], signals[i]) {
			awaited = append(awaited, handle)
		}
	}
	return awaited, nil
}

func isBusy(e *broker.Endpoint) bool { return e.Waiting+e.InTransmission > 0 || !e.TimerDue.IsZero() }

// withIdleTargets returns the requests of those initiators whose target has nothing left to do.
func (ds *Dialogs) withIdleTargets(ctx context.Context, farQueue string, initiators []broker.Endpoint) (found []model.UnansweredRequest, _ error) {
	byTarget := map[string]broker.Endpoint{}
	for _, e := range initiators {
		byTarget[e.FarHandle] = e
	}
	targets, err := ds.lookupMany(ctx, farQueue, slices.Collect(maps.Keys(byTarget)))
	targets = slices.DeleteFunc(targets, func(e broker.Endpoint) bool { return e.State != broker.StateConversing || isBusy(&e) })
	if err != nil || len(targets) == 0 {
		return nil, err
	}
	var groups []string
	for i := range targets {
		groups = append(groups, record.DialogGroup(targets[i].Group))
	}
	sizes, err := ds.conn.Redis().HMGet(ctx, ds.conn.Keys().Prefix(farQueue)+"gr", groups...).Result()
	for i, size := range conn.ToStrings(sizes) {
		request := model.UnansweredRequest{Initiator: byTarget[targets[i].Handle], FarQueue: farQueue}
		if !strings.HasSuffix(size, "|1") {
			request.SharedGroup = targets[i].Group
		}
		found = append(found, request)
	}
	return found, err
}

// BusyGroups is one step of such a scan too. Of the wanted groups, it returns those in which a conversation awaits a reply, or has a message or a timer.
func (ds *Dialogs) BusyGroups(ctx context.Context, queue string, cursor uint64, isWanted func(group string) bool) (busy []string, next uint64, err error) {
	defer func() { err = ds.conn.Fault("read the conversations of queue "+queue, err) }()
	open, next, err := ds.scanOpen(ctx, queue, cursor)
	if err != nil {
		return nil, 0, err
	}
	var others []string
	for handle, c := range open {
		switch _, group := record.SplitGroup(c.Lock); {
		case !isWanted(group):
		case awaitsReply(&c):
			busy = append(busy, group)
		default:
			others = append(others, handle)
		}
	}
	endpoints, err := ds.lookupMany(ctx, queue, others)
	for i := range endpoints {
		if isBusy(&endpoints[i]) {
			busy = append(busy, endpoints[i].Group)
		}
	}
	return busy, next, err
}
