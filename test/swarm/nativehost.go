package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/model"
	"parley/sdk/flow"
	"parley/test/swarm/internal/program"
)

// nativeHostCommand makes this program a host with native handlers. Its argument is a nativeHost as JSON.
const nativeHostCommand = "native-host"

type nativeHost struct {
	URL, Namespace, ConfigFile string
	Tasks                      bool
	Handlers                   []nativeHandler
}

type nativeHandler struct {
	Queue       string
	Kind        kind
	Concurrency int
	EndsDialogs bool
	Writes      bool // output
	Database    bool
	Top         int
	BatchWait   string // "": it takes no batches

	attempts *attemptLog
}

func (w *world) nativeHost() nativeHost {
	host := nativeHost{URL: w.url, Namespace: w.namespace, ConfigFile: w.path(configFile), Tasks: w.has["tasks"]}
	for _, q := range w.all(consumed) {
		if q.consumer == handler {
			top, _ := q.plugin["top"].(int)
			batchWait, _ := q.plugin["batch_wait"].(string)
			host.Handlers = append(host.Handlers, nativeHandler{
				Queue: q.name, Kind: q.kind, Concurrency: w.readers(q), EndsDialogs: q.endsDialogs(),
				Writes: w.has["output"] && q.is(anyJobQueue), Database: q.database, Top: top, BatchWait: batchWait,
			})
		}
	}
	return host
}

func serveNatively(ctx context.Context, description string) error {
	var host nativeHost
	if err := json.Unmarshal([]byte(description), &host); err != nil {
		return err
	}
	c, err := parley.Open(ctx, parley.Options{URL: host.URL, Namespace: host.Namespace})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	server := parley.NewServer(c, parley.ServerOptions{ConfigFile: host.ConfigFile})
	attempts, err := openAttemptLog(filepath.Dir(host.ConfigFile))
	if err != nil {
		return err
	}
	for _, h := range host.Handlers {
		h.attempts = attempts
		options := []parley.HandlerOption{parley.Concurrency(h.Concurrency)}
		if h.Database {
			options = append(options, parley.Database("app"))
		}
		if wait, err := time.ParseDuration(h.BatchWait); err == nil {
			options = append(options, parley.Top(h.Top), parley.BatchWait(wait))
		}
		if h.Kind != workflowQueue && h.Kind != orderQueue {
			server.HandleFunc(h.Queue, h.handle, options...)
			continue
		}
		if host.Tasks {
			for range h.Concurrency {
				go h.pollTasks(ctx, c)
			}
			continue
		}
		ofStep := func(step *flow.Context) *program.Delivery { return h.delivery(step, parley.MessageOf(step)) }
		workflows := parley.ByType{}
		for _, messageType := range program.Types {
			workflows[messageType] = parley.Workflow(program.Interpreter{Delivery: ofStep}.Function(messageType))
		}
		server.Handle(h.Queue, workflows, options...)
	}
	if err := server.Start(ctx); err != nil {
		return err
	}
	fmt.Println("ready")
	select {
	case <-ctx.Done():
	case <-server.Done():
	}
	return server.Shutdown(context.WithoutCancel(ctx))
}

func (h nativeHandler) handle(ctx context.Context, m *parley.Message) error {
	if h.Queue == program.Lender {
		code, _, _ := m.Failure() // 0 unless it is an Error
		return program.Lend(m.Conversation(), []program.LenderMessage{{
			Delivery: h.delivery(ctx, m), Body: m.Body, IsEnd: m.Kind == broker.KindEndDialog, IsTimer: m.Kind == broker.KindDialogTimer, ErrorCode: code,
		}})
	}
	if h.Kind == warehouseQueue {
		return serveWarehouse(ctx, m)
	}
	if m.Kind != parley.Application {
		if h.EndsDialogs {
			return m.Conversation().End()
		}
		return nil
	}
	d := h.delivery(ctx, m)
	if h.Kind == messageQueue {
		d.Session = m.SessionID + m.Group
	}
	if h.BatchWait != "" {
		d.Retry = m.Retry
	}
	result, err := program.Handle(d, m.Body)
	switch {
	case errors.Is(err, program.ErrRejected):
		return parley.DeadLetter(rejectedReason, "on purpose")
	case err == nil && h.Kind == jobQueue:
		return m.SetResult(result)
	}
	return err
}

func serveWarehouse(ctx context.Context, m *parley.Message) error {
	code, _, _ := m.Failure() // 0 unless it is an Error
	err := program.WarehouseMessage{
		Unit: nativeUnit{m, ctx}, Conversation: m.Conversation().Handle(), Body: m.Body, IsEnd: m.Kind == broker.KindEndDialog,
		ErrorCode: code, EndWithError: m.Conversation().EndWithError,
	}.Serve()
	if errors.Is(err, program.ErrRejected) {
		return parley.DeadLetter(rejectedReason, "on purpose")
	}
	return err
}

func newAttempt() string { return rand.Text()[:10] }

func (h nativeHandler) delivery(ctx context.Context, m *parley.Message) *program.Delivery {
	d := &program.Delivery{
		ID: m.MessageID, Attempt: newAttempt(), Failures: m.DeliveryCount, Unit: nativeUnit{m, ctx}, Jobs: program.Jobs{Signal: m.Signal, Cancel: m.Cancel},
		Resubmitted: m.ResubmitCount > 0, Run: m.Properties[model.PropertyPlanned], Traceparent: m.Traceparent(),
		Key: m.Key(program.KeyLabel), Note: h.attempts.note,
	}
	if h.Writes {
		d.Jobs.Output = m.Output
	}
	return d
}

// nativeUnit implements program.Unit.
type nativeUnit struct {
	*parley.Message
	ctx context.Context
}

func (u nativeUnit) Send(queue, id, session string, properties map[string]string, body []byte) error {
	return u.Message.Send(queue, parley.Outgoing{MessageID: id, SessionID: session, Properties: properties, Body: body})
}

func (u nativeUnit) Reply(body []byte) error { return u.Message.Reply(parley.Outgoing{Body: body}) }

func (u nativeUnit) End() error { return u.Conversation().End() }

func (u nativeUnit) Insert(mark string) error {
	_, err := u.Tx().Exec(u.ctx, program.InsertMark, mark)
	return err
}

func (u nativeUnit) Work(d time.Duration) {
	if d == 0 { // a host prefetches only for a fast handler
		return
	}
	select {
	case <-time.After(d):
	case <-u.ctx.Done():
	}
}
