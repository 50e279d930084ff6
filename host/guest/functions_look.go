package guest

import (
	"slices"

	"parley/broker"
	"parley/sdk/abi"
)

// seen is a message that a guest may read: one of its unit, or one that it peeked at.
type seen struct {
	*broker.Message
	queue    string
	status   broker.Status
	retained int // as in model.RetainedMessage
	delivery int // the delivery number for a message of the unit, else its failed deliveries
}

// retainedReady is the retained status of a message that was not consumed yet.
const retainedReady = 1

// maxPeek bounds the messages of one queue_peek: with the largest bodies they are 25 MiB.
const maxPeek = 100

// peekedBytes is the room that a message needs before its size is known.
const peekedBytes = 256 << 10

// queuePeek blocks until the broker has answered, or the guest's time is over.
func queuePeek(in *instance, a args) int64 {
	queue, from, most := a.name(), a.i64(), a.u32()
	if queue == "" || from < 0 || most == 0 || most > maxPeek {
		a.refuse(abi.ErrInvalid)
	}
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.deny(QueuePeek, ""):
		return int64(abi.ErrDenied)
	case in.plugin.opts.Peeker == nil:
		return int64(abi.ErrNotAvailable)
	}
	in.holdRecords(int(most) * peekedBytes)
	asked := in.beginWait()
	messages, err := in.plugin.opts.Peeker.Peek(&in.lazy, queue, from, int(most))
	in.endWait(asked)
	if err != nil {
		return in.refuse(err)
	}
	found := make([]seen, len(messages))
	for i := range messages {
		found[i] = seen{Message: &messages[i], queue: queue, status: messages[i].Status, retained: retainedReady, delivery: messages[i].DeliveryCount}
	}
	return in.keepSeen(found)
}

// dialogRetained returns a conversation's retained messages. It is limited to the unit's conversations, whose group is
// locked, so that they cannot change.
func dialogRetained(in *instance, a args) int64 {
	handle := in.conversation(&a)
	own := func(m broker.Message) bool { return m.Conversation == handle }
	if a.err == 0 && !slices.ContainsFunc(in.messages(), own) {
		a.refuse(abi.ErrUnknownConversation)
	}
	switch {
	case a.err != 0:
		return int64(a.err)
	case in.plugin.opts.Retainer == nil:
		return int64(abi.ErrNotAvailable)
	}
	asked := in.beginWait()
	rows, err := in.plugin.opts.Retainer.Retained(&in.lazy, handle)
	in.endWait(asked)
	if err != nil {
		return in.refuse(err)
	}
	found := make([]seen, len(rows))
	for i := range rows {
		found[i] = seen{Message: &rows[i].Message, queue: in.inv.Queue, status: rows[i].Status, retained: rows[i].RetainedStatus, delivery: rows[i].DeliveryCount}
	}
	return in.keepSeen(found)
}

// keepSeen replaces the peeked messages with found, and charges for them. Their total size is limited to the guest's
// memory limit.
func (in *instance) keepSeen(found []seen) int64 {
	size := 0
	for i := range found {
		size += len(found[i].Body) + rowSize
	}
	in.charge(size)
	if int64(size) > in.plugin.opts.Limits.Memory {
		return int64(abi.ErrTooLarge)
	}
	in.seen, in.held.seen = found, size
	return int64(len(found))
}

// rowSize is what a message without a body counts: its names, ids and properties.
const rowSize = 1024
