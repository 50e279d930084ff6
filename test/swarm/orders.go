package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// stockOrder is a workflow that holds a dialog with the warehouse. Their queues draw no settings, and the operator leaves them alone. So a
// program alone decides what each side must book in the ledger.
type stockOrder struct {
	program.Program
	job         string // the orders with one id follow each other
	pause       int    // before its start
	cancelAfter int
	isForced    bool
}

// endingsOfOrders has what the workflow books, and what the service books after the requests.
var endingsOfOrders = map[program.Ending]struct{ workflow, service string }{
	program.Completes:      {"replies", "end"},
	program.Restarts:       {"replies", "end"},
	program.EndsEarly:      {"replies", "end"},
	program.Throws:         {"replies", "error 128"},
	program.AwaitsCancel:   {"", "error 129"},
	program.IsRefused:      {fmt.Sprint("error ", program.RefusalCode), ""},
	program.IsHungUpOn:     {"end", ""},
	program.IsDeadLettered: {"error 127", "error 127"},
}

const orderIDs, ordersPerID = 6, 3

func (p *plan) addOrders() {
	if !p.has["workflow-dialogs"] {
		return
	}
	d, ways := newDice(p.seed, "orders"), newDice(p.seed, "one-way orders")
	orders, warehouse := p.addNamed(program.Orders, orderQueue), p.addNamed(program.Warehouse, warehouseQueue)
	p.addNamed(program.Ledger, ledgerQueue)
	drawDatabase := func() bool { return p.has["database"] && (!p.has["some-databases"] || d.chance(50)) }
	orders.database, warehouse.database, warehouse.service = drawDatabase() && !p.has["tasks"], drawDatabase(), warehouse.name
	if d.chance(50) {
		warehouse.settings["on_dead_letter"] = "end"
	}
	for i := range orderIDs * ordersPerID {
		ending := pick(d, program.Completes, program.Restarts, program.EndsEarly, program.Throws, program.AwaitsCancel, program.AwaitsCancel,
			program.IsRefused, program.IsHungUpOn, program.IsDeadLettered)
		drawn := &program.Order{Requests: d.between(1, 3), Millis: d.between(1, 300), Races: d.chance(50), Ending: ending}
		mayBeOneWay := ending == program.Completes || ending == program.IsRefused || ending == program.IsDeadLettered
		drawn.OneWay = mayBeOneWay && ways.chance(50)
		p.orders = append(p.orders, &stockOrder{
			Program: program.Program{ID: fmt.Sprint("order-", i), Order: drawn}, job: fmt.Sprint("order|", i/ordersPerID),
			pause: d.IntN(activeMillis / 2), cancelAfter: d.between(100, 2000), isForced: d.chance(30),
		})
	}
	p.scenes = append(p.scenes, &scene{name: "workflow-dialogs", play: (*world).placeOrders, check: (*checker).checkOrders, help: (*world).cancelOrders})
}

func (w *world) placeOrders(senders *redisbroker.Broker) {
	if len(w.faults) > 0 {
		w.awaitHeldRequests()
	}
	var placing sync.WaitGroup
	for ofOneID := range slices.Chunk(w.orders, ordersPerID) {
		w.spawn(&placing, func() {
			for _, o := range ofOneID {
				if !w.placeOrder(senders, o) {
					return
				}
			}
		})
	}
	placing.Wait()
}

// placeOrder reports whether the job's id is free again.
func (w *world) placeOrder(senders *redisbroker.Broker, o *stockOrder) bool {
	w.sleep(millis(o.pause))
	err := w.record(sendMessage, func() error {
		result, err := senders.SendWith(w.ctx, program.Orders, broker.SendOptions{}, broker.Outgoing{MessageID: o.job, Body: program.Encode(o.Program)})
		if err == nil && result.Receipts[0].Duplicate { // a loss has brought back the order before it
			return errDuplicate
		}
		return err
	}, o.ID)
	if o.Order.Ending == program.AwaitsCancel {
		w.sleep(millis(o.cancelAfter))
	}
	for deadline := time.Now().Add(2 * millis(activeMillis)); err == nil && time.Now().Before(deadline) && w.sleep(100*time.Millisecond); {
		if w.cancelOrder(o) {
			return true
		}
	}
	return false
}

// cancelOrder cancels the id's job if that is this order, and awaits a cancel. It reports whether the job has ended.
func (w *world) cancelOrder(o *stockOrder) bool {
	job, err := w.broker.Job(w.ctx, program.Orders, o.job, "")
	if err != nil || isFinal(&job) || o.Order.Ending != program.AwaitsCancel {
		return err == nil && isFinal(&job)
	}
	// A job that a receipt has restored has its input only in its journal.
	part, err := w.broker.ReadJournal(w.ctx, program.Orders, job.UID, 0, false)
	if err == nil && len(part.Read) > 0 && strings.Contains(string(part.Read[0]), string(program.Encode(o.Program))) {
		cancel := w.broker.CancelJob
		if o.isForced {
			cancel = w.broker.ForceCancelJob
		}
		_, _ = cancel(w.ctx, program.Orders, o.job, job.UID) // the next round tries again
	}
	return false
}

func (w *world) cancelOrders() {
	for _, o := range w.orders {
		if o.Order.Ending == program.AwaitsCancel {
			w.cancelOrder(o)
		}
	}
}

// isWarehousesLetter reports whether a program accounts for a dead letter of the warehouse: its own, or an effect on a dialog that had ended.
func (w *world) isWarehousesLetter(m *broker.Message) bool {
	var request program.Request
	_ = json.Unmarshal(m.Body, &request) // an effect's dead letter has another body
	switch m.Dead.Reason {
	case rejectedReason:
		return request.Ending == program.IsDeadLettered
	case model.ReasonNoConversation, broker.ErrConversationEnded.Reason:
		isCancelled := func(o *stockOrder) bool { return o.ID == request.Order && o.Order.Ending == program.AwaitsCancel }
		return slices.ContainsFunc(w.orders, isCancelled) || w.has["database"] && len(w.every(lostWrites)) > 0
	}
	return false
}

// clearWarehousesLetter resubmits an effect on a lost dialog, as the manual asks, and deletes a dead letter that no dialog can take any more.
// It reports whether the dead letter is gone.
func (w *world) clearWarehousesLetter(path string, m *broker.Message) bool {
	if m.Dead.Reason == model.ReasonNoConversation {
		orders, err := w.broker.Queue(w.ctx, program.Orders)
		n := orders.Counts
		mayComeBack := err != nil || n.Ready+n.Locked+n.Retrying+n.Transmission+n.EarlySignals > 0
		if err := w.resubmit(path, m); err == nil || mayComeBack || model.Unanswered(err) {
			return err == nil
		}
	}
	return w.broker.DeleteMessage(w.ctx, path, m.SequenceNumber) == nil
}

func (w *world) collectOrders(found *evidence) error {
	for _, q := range w.all(orderQueue | warehouseQueue) {
		err := w.broker.Endpoints(w.ctx, q.name, "", func(e broker.Endpoint) bool {
			if e.State != broker.StateClosed {
				found.openEndpoints = append(found.openEndpoints, e)
			}
			return true
		})
		if err != nil {
			return err
		}
	}
	if len(w.orders) == 0 {
		return nil
	}
	return w.eachMessage(w.entity(program.Ledger), func(m *broker.Message) {
		var booking program.Booking
		w.must(json.Unmarshal(m.Body, &booking))
		found.ledger = append(found.ledger, booking)
	})
}

func (c *checker) checkEndpoints() {
	for _, e := range c.openEndpoints {
		c.fail(4, "the endpoint %s of %q stays in the state %s", e.Handle, e.Queue, e.State)
	}
}

func (c *checker) checkOrders() {
	orderOf, isBooked := map[string]string{}, map[program.Booking]bool{}
	for _, booking := range c.ledger {
		if isBooked[booking] || booking.What == program.WrongReply {
			c.fail(1, "the ledger has %+v, which is wrong or a repeat", booking)
		}
		isBooked[booking], orderOf[booking.Conversation] = true, cmp.Or(orderOf[booking.Conversation], booking.Order)
	}
	for _, o := range c.orders {
		c.claimUnnamedConversation(o, orderOf)
		var workflow, service []string
		for _, booking := range c.ledger {
			if booking.Conversation == "" && booking.Order == o.ID {
				workflow = append(workflow, booking.What)
			} else if booking.Conversation != "" && orderOf[booking.Conversation] == o.ID {
				service = append(service, booking.What)
			}
		}
		c.checkBookings(o, strings.Join(workflow, ", "), service)
	}
}

// claimUnnamedConversation is for an order whose only request was dead-lettered, so that no booking of its service names it. Each such
// order takes one conversation that has booked an Error 127 and no request.
func (c *checker) claimUnnamedConversation(o *stockOrder, orderOf map[string]string) {
	const ending = "error 127"
	if o.Order.Ending != program.IsDeadLettered || o.Order.Requests > 1 || !slices.Contains(c.ledger, program.Booking{Order: o.ID, What: ending}) {
		return
	}
	for _, booking := range c.ledger {
		if booking.Conversation != "" && orderOf[booking.Conversation] == "" && booking.What == ending {
			orderOf[booking.Conversation] = o.ID
			return
		}
	}
}

func (c *checker) checkBookings(o *stockOrder, workflow string, service []string) {
	ending, requests := endingsOfOrders[o.Order.Ending], o.Order.Requests
	switch o.Order.Ending {
	case program.IsDeadLettered:
		requests--
	case program.AwaitsCancel: // which may come at any time
		requests = min(requests, len(service)-1)
	}
	var want []string
	for n := 1; n <= requests; n++ {
		want = append(want, fmt.Sprint("request ", n))
	}
	if ending.service != "" && requests >= 0 {
		want = append(want, ending.service)
	}
	if workflow == ending.workflow && slices.Equal(service, want) {
		return
	}
	started, start := c.happened(sendMessage, o.ID)
	if leftNothing := workflow == "" && len(service) == 0; leftNothing && (started == never || started != surely && c.excused(c.doubtOf(&start), o.ID)) {
		return
	}
	metLoss := c.lostBetween(start.begin, time.Now())
	outlivedCancel := o.Order.Ending == program.AwaitsCancel && strings.Contains(workflow, "error 127") && slices.Equal(service, want)
	if outlivedCancel && c.excused(lostCall.onlyIf(metLoss), o.ID) {
		return
	}
	hasOneDatabase := c.entity(program.Orders).database != c.entity(program.Warehouse).database
	if !c.excused(lostSide.onlyIf(hasOneDatabase && metLoss), o.ID) {
		c.fail(2, "%s, which %s, has booked %q and its service %q; want %q and %q", o.ID, o.Order.Ending, workflow, service, ending.workflow, want)
	}
}
