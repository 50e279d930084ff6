package program

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"parley/sdk/flow"
)

// The queues of orders. Warehouse is also the name of its service.
const (
	Orders    = "swarm-orders"
	Warehouse = "swarm-warehouse"
	Ledger    = "swarm-ledger"
)

// Ending says what follows the requests of an Order.
type Ending string

// The endings.
const (
	Completes    Ending = "completes"
	Restarts     Ending = "restarts"
	EndsEarly    Ending = "ends early" // and then throws
	Throws       Ending = "throws"
	AwaitsCancel Ending = "awaits a cancel"

	// The service answers the last request in these ways.
	IsRefused      Ending = "is refused"
	IsHungUpOn     Ending = "is hung up on"
	IsDeadLettered Ending = "is dead-lettered"
)

// RefusalCode is the service's Error for IsRefused.
const RefusalCode = 42

// Order is a workflow that holds a dialog with the warehouse.
type Order struct {
	Requests int
	Millis   int // of work on each
	Races    bool
	OneWay   bool // it gets no replies, and learns from its End how the requests went
	Ending   Ending
}

// Request is the body of a message to the warehouse, and of its reply.
type Request struct {
	Order          string
	Number, Millis int
	OneWay         bool
	Ending         Ending // of the last one
}

// Booking is a message of the ledger. The workflow's has no conversation, and the service knows the order only of a request.
type Booking struct{ Order, Conversation, What string }

// runOrder books how its requests went, unless it awaits a cancel.
func (in Interpreter) runOrder(w *flow.Workflow, p Program) error {
	if p.Order.Requests == 0 { // after a restart
		return nil
	}
	dialog, heard := w.Dialog("stock", Warehouse, flow.DialogOptions{}), "replies"
	err := makeRequests(w, dialog, p)
	if failure, failed := errors.AsType[*flow.DialogError](err); failed {
		heard = fmt.Sprint("error ", failure.Code)
	} else if errors.Is(err, flow.ErrDialogEnded) {
		heard = "end"
	} else if err != nil {
		heard = err.Error()
	} else if p.Order.Ending == AwaitsCancel {
		_, err = dialog.Receive(flow.Forever)
		heard = fmt.Sprint("no cancel, but ", err)
	}
	_, err = flow.Step(w, "book", func(step *flow.Context) (any, error) {
		return nil, in.Delivery(step).Send(Ledger, "", "", nil, Encode(Booking{Order: p.ID, What: heard}))
	})
	switch p.Order.Ending {
	case Restarts:
		return w.Restart(Program{ID: p.ID, Order: &Order{}})
	case EndsEarly:
		dialog.End()
		return ErrFailed
	case Throws:
		return ErrFailed
	}
	return err
}

// WrongReply is the booking of a workflow that got the reply to another request.
const WrongReply = "a wrong reply"

func makeRequests(w *flow.Workflow, dialog *flow.Dialog, p Program) error {
	for n := 1; n <= p.Order.Requests; n++ {
		request, reply := Request{Order: p.ID, Number: n, Millis: p.Order.Millis, OneWay: p.Order.OneWay}, Request{}
		if n == p.Order.Requests {
			request.Ending = p.Order.Ending
		}
		read := func(got flow.Reply, err error) error {
			if err != nil {
				return err
			}
			return got.JSON(&reply)
		}
		err := dialog.Send("", request)
		if err == nil && p.Order.OneWay {
			continue
		}
		if err == nil && p.Order.Races {
			err = w.Select(flow.OnReply(dialog, read), flow.OnSleep("impatient", time.Duration(p.Order.Millis)*time.Millisecond, nil))
		}
		if err == nil && reply.Number == 0 {
			err = read(dialog.Receive(flow.Forever))
		}
		if err != nil {
			return err
		}
		if reply != request {
			return errors.New(WrongReply)
		}
	}
	if p.Order.OneWay {
		return dialog.End()
	}
	return nil
}

// WarehouseMessage is a delivery to the warehouse.
type WarehouseMessage struct {
	Unit
	Conversation string
	Body         []byte
	IsEnd        bool
	ErrorCode    int // of an Error
	EndWithError func(code int, text string) error
}

// Serve books the message. The booking of an Error stands for a compensation.
func (m WarehouseMessage) Serve() error {
	book := func(order, what string) error {
		return m.Send(Ledger, "", "", nil, Encode(Booking{order, m.Conversation, what}))
	}
	switch {
	case m.IsEnd:
		return book("", "end")
	case m.ErrorCode != 0:
		return errors.Join(book("", fmt.Sprint("error ", m.ErrorCode)), m.End())
	}
	var request Request
	if err := json.Unmarshal(m.Body, &request); err != nil {
		return err
	}
	m.Work(time.Duration(request.Millis) * time.Millisecond)
	err := book(request.Order, fmt.Sprint("request ", request.Number))
	switch request.Ending {
	case IsDeadLettered:
		return ErrRejected
	case IsRefused:
		return errors.Join(err, m.EndWithError(RefusalCode, "on purpose"))
	case IsHungUpOn:
		return errors.Join(err, m.End())
	}
	if request.OneWay {
		return err
	}
	return errors.Join(err, m.Reply(m.Body))
}
