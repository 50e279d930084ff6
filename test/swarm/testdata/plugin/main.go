// Command plugin is the swarm test's interpreter as a plugin.
package main

import (
	"database/sql"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
	_ "parley/sdk/sql"
	"parley/test/swarm/internal/program"
)

var db, _ = sql.Open("parley", "app")

// The test changes the last two letters in the module: M for messages or W for workflows, and the version.
var variant = []byte("swarm variant MA")

var version = string(variant[len(variant)-1:])

func init() {
	if variant[len(variant)-2] == 'M' {
		sdk.Handle(handle)
		return
	}
	if version == "B" && os.Getenv(program.LicenceVariable) == program.SpoiledLicence {
		panic("the licence is spoiled")
	}
	ofStep := func(step *flow.Context) *program.Delivery {
		return delivery(step.Unit(), step.Unit().Message(0), sandboxFault(step.Unit()))
	}
	workflows := sdk.ByType{}
	for _, messageType := range program.Types {
		workflows[messageType] = flow.Handler(program.Interpreter{Version: version, Delivery: ofStep}.Function(messageType))
	}
	sdk.Handle(func(u *sdk.Unit) error {
		if u.Config("lends") == "true" {
			return lend(u)
		}
		if m := u.Message(0); m.Conversation().Handle() != "" {
			return serveWarehouse(u, m)
		}
		return workflows.Handle(u)
	})
}

func serveWarehouse(u *sdk.Unit, m sdk.Message) error {
	failure, _ := m.Failure() // zero unless it is an Error
	err := program.WarehouseMessage{
		Unit: unit{u, m}, Conversation: m.Conversation().Handle(), Body: m.Body(), IsEnd: m.Kind() == sdk.EndDialog,
		ErrorCode: failure.Code, EndWithError: m.Conversation().EndWithError,
	}.Serve()
	if errors.Is(err, program.ErrRejected) {
		return sdk.DeadLetter("Rejected", "on purpose")
	}
	return err
}

func lend(u *sdk.Unit) error {
	var messages []program.LenderMessage
	for m := range u.Messages() {
		failure, _ := m.Failure() // zero unless it is an Error
		messages = append(messages, program.LenderMessage{
			Delivery: delivery(u, m, ""), Body: m.Body(), IsEnd: m.Kind() == sdk.EndDialog, IsTimer: m.Kind() == sdk.DialogTimer, ErrorCode: failure.Code,
		})
	}
	return program.Lend(u.Message(0).Conversation(), messages)
}

func main() {}

// retryOf is set only in the variant that retries single messages.
var retryOf func(sdk.Message) func(error) error

func handle(u *sdk.Unit) error {
	fault := sandboxFault(u)
	for m := range u.Messages() {
		if err := handleMessage(u, m, fault); err != nil {
			return err
		}
	}
	return nil
}

func handleMessage(u *sdk.Unit, m sdk.Message, sandboxFault string) error {
	if m.Kind() != sdk.Application {
		if u.Config("ends") == "true" {
			return m.Conversation().End()
		}
		return nil
	}
	d, isJob := delivery(u, m, sandboxFault), u.Config("jobs") == "true"
	if d.Key = m.Key(program.KeyLabel); !isJob {
		d.Session = m.Session() + m.Group()
	}
	if retryOf != nil {
		d.Retry = retryOf(m)
	}
	result, err := program.Handle(d, m.Body())
	switch {
	case errors.Is(err, program.ErrRejected):
		return sdk.DeadLetter("Rejected", "on purpose")
	case err == nil && isJob:
		return u.SetResult(result)
	}
	return err
}

func delivery(u *sdk.Unit, m sdk.Message, sandboxFault string) *program.Delivery {
	var random [5]byte
	u.Random(random[:])
	return &program.Delivery{
		ID: m.ID(), Attempt: hex.EncodeToString(random[:]), Version: version, Failures: m.DeliveryCount(), Unit: unit{u, m},
		Resubmitted: m.Property("parley.resubmit_count") != "", Run: m.Property("parley.planned"), Traceparent: u.Traceparent(),
		SandboxFault: sandboxFault, Upload: unit{u, m}.upload,
	}
}

type unit struct {
	*sdk.Unit
	message sdk.Message
}

func (u unit) Send(queue, id, session string, properties map[string]string, body []byte) error {
	return u.Unit.Send(queue, sdk.Outgoing{ID: id, Session: session, Properties: properties, Body: body})
}

func (u unit) Reply(body []byte) error { return u.message.Reply(sdk.Outgoing{Body: body}) }

func (u unit) End() error { return u.message.Conversation().End() }

func (u unit) upload(attempt string, size int) error {
	length := int64(size)
	if isChunked := size%2 == 0; isChunked {
		length = -1
	}
	request := sdk.Request{Method: "PUT", URL: fmt.Sprintf("%s/?attempt=%s&size=%d", u.Config("uploads"), attempt, size)}
	response, body, err := u.HTTPUpload(request, io.NopCloser(program.UploadBody(attempt, size)), length)
	if err != nil {
		return err
	}
	return errors.Join(response.Err(), body.Close())
}

func (unit) Insert(mark string) error {
	_, err := db.Exec(program.InsertMark, mark)
	return err
}

func (unit) Work(d time.Duration) { time.Sleep(d) }
