package hostcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strings"

	"parley/api"
	"parley/internal/hidden/inclient"
)

// maxFixtureRequest bounds a line of a fixture, which may hold a webhook's body.
const maxFixtureRequest = 64 << 20

// answer serves one line of a fixture: "deliver JSON", "dialog JSON", "peek PATH", or a duration to advance by.
func (d *developer) answer(ctx context.Context, idle *idleness, request string, reply *DevJSON) (err error) {
	switch verb, argument, _ := strings.Cut(request, " "); verb {
	case "deliver":
		return d.deliverWebhook(ctx, argument)
	case "dialog":
		return d.converse(ctx, argument, reply)
	case "peek":
		_, err = d.client.PeekEach(ctx, api.PeekRequest{Path: argument, Max: math.MaxInt32}, func(m api.Message) bool {
			reply.Messages = append(reply.Messages, m)
			return true
		})
		return err
	}
	if err := d.advance(ctx, idle, request); err != nil {
		return fmt.Errorf("cannot advance the clock: %w", err)
	}
	return nil
}

// converse takes one step of a dialog whose initiator is the test.
func (d *developer) converse(ctx context.Context, encoded string, reply *DevJSON) error {
	var step struct{ Do, From, To, Contract, Handle, Type, Body string }
	err := json.Unmarshal([]byte(encoded), &step)
	switch step.Do {
	case "begin":
		var side api.Endpoint
		side, err = d.client.BeginDialog(ctx, api.BeginDialogRequest{From: step.From, To: step.To, Contract: step.Contract})
		reply.Text = side.ConversationHandle
	case "send":
		_, err = d.client.SendOnDialog(ctx, step.Handle, api.Outgoing{Type: step.Type, Body: []byte(step.Body)})
	case "end":
		_, err = d.client.EndDialog(ctx, api.EndDialogRequest{Handle: step.Handle, Wait: api.DefaultGroupWait})
	case "receive":
		reply.Messages, err = d.takeReplies(ctx, step.Handle)
	}
	return err
}

func (d *developer) takeReplies(ctx context.Context, handle string) (all []api.Message, err error) {
	side, err := inclient.Store(d.client).Endpoint(ctx, handle)
	for err == nil {
		var next []api.Message
		if next, err = d.client.Receive(ctx, api.ReceiveRequest{Path: side.Queue, Conversation: handle}); len(next) == 0 {
			break
		}
		all, err = append(all, next[0]), d.client.Complete(ctx, next[0])
	}
	return all, err
}

// deliverWebhook signs a delivery with the webhook's own secret, and posts it as its sender would.
func (d *developer) deliverWebhook(ctx context.Context, encoded string) error {
	var delivery struct{ Webhook, Body, ID, Event string }
	if err := json.Unmarshal([]byte(encoded), &delivery); err != nil {
		return fmt.Errorf("the delivery is malformed: %w", err)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, d.server.APIURL()+"/hooks/"+url.PathEscape(delivery.Webhook), strings.NewReader(delivery.Body))
	if err != nil {
		return err
	}
	if request.Header, err = d.server.SignWebhook(delivery.Webhook, delivery.ID, delivery.Event, []byte(delivery.Body)); err != nil {
		return err
	}
	if json.Valid([]byte(delivery.Body)) {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	problem, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("webhook %s answered %s: %s", delivery.Webhook, response.Status, problem)
	}
	return err
}
