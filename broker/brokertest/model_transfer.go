package brokertest

import (
	"fmt"

	"parley/broker"
)

// refuse is what becomes of a message that its queue does not take: a transfer dead letter of the queue that sent it.
func (msg *modelMessage) refuse() {
	msg.queue.m.seen["transfer dead letter"]++
	msg.fate, msg.unheard = refused, true
}

// transfers: what handlers of the queue sent to one that does not take it is a transfer dead letter there, once. What waited for a queue that was
// off becomes one when that is disabled, and somebody looks.
func (c *comparison) transfers() error {
	there := map[*modelMessage]bool{}
	for _, row := range c.snap.Messages {
		if row.Place != broker.PlaceTransDead {
			continue
		}
		msg := c.m.msgs[row.MessageID]
		if msg == nil || msg.from != c.q || there[msg] {
			return fmt.Errorf("%s is no message that was sent from here, or there twice", rowName(row))
		}
		expiredInTransmission := msg.to != nil && msg.fate == dropped && msg.to.over(c.m.now) && msg.to.far.ended
		if expiredInTransmission {
			there[msg] = true
			continue
		}
		if msg.fate == flying && msg.queue.refuses() {
			msg.refuse()
		}
		if there[msg] = true; msg.fate != refused {
			return fmt.Errorf("%v is a transfer dead letter", msg)
		}
		msg.number = row.SequenceNumber
	}
	for _, msg := range c.m.msgs {
		if msg.from == c.q && msg.fate == refused && !there[msg] {
			return fmt.Errorf("%v is no transfer dead letter", msg)
		}
	}
	return nil
}
