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
)

// maxFixtureRequest bounds a line of a fixture, which may hold a webhook's body.
const maxFixtureRequest = 64 << 20

// answer serves one line of a fixture: "deliver JSON", "peek PATH", or a duration to advance by.
func (d *developer) answer(ctx context.Context, idle *idleness, request string, reply *DevJSON) (err error) {
	switch verb, argument, _ := strings.Cut(request, " "); verb {
	case "deliver":
		return d.deliverWebhook(ctx, argument)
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
