package brokertest

import (
	"fmt"

	"parley/internal/model"
)

// refuse turns a message that its queue rejects into a transfer dead letter of the sending queue.
func (msg *modelMessage) refuse() {
	msg.queue.m.seen["transfer dead letter"]++
	msg.fate, msg.unheard = refused, true
}

// transfers checks that each handler's send that its target rejected is exactly one transfer dead letter of this queue. A message that waited for
// a queue that was off becomes one at the next try after that queue is disabled.
func (c *comparison) transfers() error {
	there := map[*modelMessage]bool{}
	for _, row := range c.snap.Messages {
		if row.Place != model.PlaceTransDead {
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
