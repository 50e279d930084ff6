package remote

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"reflect"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// MediaType is that of requests and answers.
const MediaType = "application/vnd.parley.frames"

// KeepAlive may be written between the frames of an answer.
const KeepAlive = "\n"

// maxArgumentBytes bounds the memory of a request's arguments, apart from their texts and bytes.
const maxArgumentBytes = 64 << 20

// Request is a call that a host has received.
type Request struct {
	Handler
	// Write sends a part of the answer, and reports whether that worked. It must be safe for concurrent use.
	Write func([]byte) bool
	// Conceal returns an error without what the caller may not see.
	Conceal func(error) error

	invocation
}

var errCallerGone = errors.New("the caller has gone")

// Decode reads the arguments, whose JSON may have maxJSON bytes.
func (r *Request) Decode(body []byte, maxJSON int) error {
	f, err := parseFrame(body, maxJSON)
	if err == nil {
		d := decoder{budget: maxArgumentBytes, isStrict: true, callback: r.callback}
		r.invocation = r.newInvocation()
		err = d.into(&f, r.arguments)
	}
	if err != nil {
		return broker.ErrInvalid.With("the request %s is rejected: %v", r.Name, err)
	}
	return r.checkBatchSize()
}

// MaxReceived is how many messages one call receives or settles, as in the HTTP API. A host holds them all in memory.
const MaxReceived = 100

func (r *Request) checkBatchSize() error {
	size := 0
	switch r.Name {
	case "Receive":
		req := r.arguments[0].(*api.ReceiveRequest)
		size = max(req.Max, len(req.SequenceNumbers))
	case "SettleAll":
		size = len(*r.arguments[1].(*[]string))
	}
	if size > MaxReceived {
		return broker.ErrInvalid.With("a host delivers at most %d messages at once, and these %d cannot be split into batches: ask for fewer", MaxReceived, size)
	}
	return nil
}

// callback makes a function that calls the caller's. It cannot wait for a result, so a caller that wants no more disconnects.
func (r *Request) callback(number int, t reflect.Type) reflect.Value {
	return reflect.MakeFunc(t, func(arguments []reflect.Value) []reflect.Value {
		var err error
		if !r.send(number, arguments) {
			err = errCallerGone
		}
		switch {
		case t.NumOut() == 0:
			return nil
		case t.Out(0) == errorType:
			return []reflect.Value{reflect.ValueOf(&err).Elem()}
		}
		return []reflect.Value{reflect.ValueOf(err == nil)}
	})
}

func (r *Request) send(callback int, values []reflect.Value) bool {
	e := encoder{conceal: r.Conceal}
	f, err := e.frame(values)
	f.Callback = callback
	return err == nil && r.Write(f.encode())
}

// Run calls the use case. It returns that one's error, and the function that sends its results.
func (r *Request) Run(ctx context.Context) (answer func(), err error) {
	answer = func() { r.send(0, pointees(append(r.results, &err))) }
	defer func() {
		if value := recover(); value != nil { // a request can lack what the command line always sends
			err = fmt.Errorf("the request %s made its use case panic: %v", r.Name, value)
		}
	}()
	return answer, r.run(ctx)
}

// IsDryRun reports whether the request only asks what its operation would do.
func (r *Request) IsDryRun() bool {
	upgrade, isUpgrade := r.arguments[0].(*api.UpgradeRequest)
	return isUpgrade && upgrade.DryRun
}

// Subject returns the queue that the request is about, or "", and a path that also names its job, plugin, conversation or bulk action.
func (r *Request) Subject() (queue, path string) {
	var names []string
	switch first := r.arguments[0].(type) {
	case *api.JobRef:
		queue, names = first.Queue, []string{first.Queue, first.ID}
	case *api.UpgradeRequest:
		queue, names = first.Queue, []string{first.Queue, first.ID}
	case *api.BulkRequest:
		queue, names = first.Queue, []string{first.Queue, first.ID}
	case *api.EndDialogRequest:
		names = []string{first.Handle}
	case *api.MoveDialogRequest:
		names = []string{first.Handle}
	case *api.PromoteRequest:
		names = []string{first.Plugin}
	case *api.RollbackRequest:
		names = []string{first.Plugin}
	case *api.TryRequest:
		names = []string{first.Plugin}
	case *model.Deployment:
		names = []string{first.Plugin}
	}
	for _, argument := range r.arguments {
		name, isName := argument.(*string)
		if !isName {
			break
		}
		names = append(names, *name)
	}
	path = r.Path()
	for _, name := range names {
		if name != "" {
			path += "/" + url.PathEscape(name)
		}
	}
	return broker.ParsePath(queue).Entity, path
}
