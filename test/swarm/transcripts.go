package main

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// answering is an archived queue and its service, whose handler ends its dialogs. It draws no settings and the operator leaves it alone, because a
// dead letter cannot be resubmitted to an ended dialog.
const answering = "swarm-answering"

func (p *plan) addAnsweringQueue() {
	if !p.has["handler-ends"] {
		return
	}
	q := p.addNamed(answering, messageQueue)
	q.service, q.database, q.settings = answering, p.has["database"], p.archiveSettings()
	if p.home == nil {
		p.home = p.addNamed("swarm-asking", sink)
		p.home.service = p.home.name
	}
}

func (p *plan) answeringQueues() []*entity {
	return slices.DeleteFunc(p.all(messageQueue), func(q *entity) bool { return q.name != answering })
}

// drawHandlerEnds has short dialogs whose last attempt replies and ends. They form a backlog just before the first fault, so that it leaves the end of
// one to a receipt.
func (p *plan) drawHandlerEnds(d dice, q *entity) *scene {
	const dialogs, gapMillis, leadMillis = 10, 30, 600
	s := &scene{}
	for i := range dialogs {
		c := &client{style: dialog, queue: q, name: p.drawName(d, oddInID), tenant: "a", at: i * gapMillis}
		for left := d.between(1, 3); left > 0; left-- {
			request := p.drawProgram(d, q, origin{client: c, depth: maxDepth})
			a := request.Action
			a.Reject = false
			if left == 1 {
				a.Reply, a.End, a.Millis = true, true, d.between(200, 900)
			}
			c.messages = append(c.messages, message{Program: request})
		}
		s.clients = append(s.clients, c)
	}
	s.play = func(w *world, senders *redisbroker.Broker) {
		if len(w.faults) > 0 {
			w.awaitHeldRequests()
			w.sleep(millis(w.faults[0].pause - leadMillis))
		}
		w.runClients(senders, s.clients)
	}
	return s
}

// checkTranscript compares the archive of a dialog's far side with what its client sent. It must have each request that committed and the reply of
// that attempt, once and in order, and nothing else.
func (c *checker) checkTranscript(client *client, transcript []model.RetainedMessage) {
	requests, replies := direction{name: "request"}, direction{name: "reply to"}
	for _, m := range transcript {
		switch {
		case m.Kind != broker.KindApp:
		case m.RetainedStatus == retainedSent:
			replies.unmatched = append(replies.unmatched, []byte(bodyOf(&m.Message).Attempt))
		default:
			requests.unmatched = append(requests.unmatched, m.Body)
		}
	}
	for _, m := range client.messages {
		seen := c.sightings[actionKey{program: m.ID}]
		if len(seen) == 0 {
			continue
		}
		_, send := c.sent(client, m.ID)
		t := task{Program: m.Program, queue: client.queue, since: send.begin}
		mayLackBoth := cmp.Or(c.deletion(t), lostDialog.onlyIf(c.mayLackConversation(client)))
		mayLackRequest := mayLackBoth
		if client.queue.database { // only then can a commit outlast its message
			mayLackRequest = cmp.Or(mayLackBoth, lostCall.onlyIf(c.overlapsLoss(&send)), c.removal(t))
		}
		c.matchArchived(&requests, m.ID, program.Encode(m.Program), mayLackRequest)
		if m.Action.Reply {
			c.matchArchived(&replies, m.ID, []byte(seen[0].Attempt), mayLackBoth)
		}
	}
	mayLackMarks := deletedQueue.onlyIf(len(c.find(deleteQueue, client.queue.name)) > 0)
	if extra := slices.Concat(requests.unmatched, replies.unmatched); len(extra) > 0 && !c.excused(mayLackMarks, client.name) {
		c.fail(1, "the archive of the dialog %q has %.40q, which is a repeat or did not commit", client.name, extra)
	}
}

// direction is the requests or the replies of a transcript. A reply is known by its attempt.
type direction struct {
	name      string
	unmatched [][]byte
	position  int // in unmatched, of what follows the last match
}

func (c *checker) matchArchived(in *direction, id string, want []byte, mayLack *excuse) {
	what := fmt.Sprint("the ", in.name, " ", id)
	i := slices.IndexFunc(in.unmatched, func(got []byte) bool { return bytes.Equal(got, want) })
	if i < 0 {
		if !c.excused(mayLack, id) {
			c.fail(1, "the archive lacks %s, which has committed", what)
		}
		return
	}
	in.unmatched = slices.Delete(in.unmatched, i, i+1)
	sent, _ := c.happened(sendMessage, id)
	hasPlace := sent == surely && len(c.find(reordered, id)) == 0 // as in checkClient
	if i < in.position {
		in.position--
		if hasPlace {
			c.fail(1, "the archive has %s out of order", what)
		}
	} else if hasPlace {
		in.position = i
	}
}
