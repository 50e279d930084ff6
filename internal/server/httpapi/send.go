package httpapi

import (
	"bytes"
	"context"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/cloudevent"
	"parley/internal/text/timestamp"
	"parley/internal/text/usertext"
)

var anyBody = map[string]*huma.Schema{"application/octet-stream": binarySchema, "*/*": {}}

// batchRequest documents the body of a batch. api.MessageInput parses each message.
type batchRequest struct {
	Messages []messageInput `json:"messages" nullable:"false" minItems:"1" maxItems:"1000"`
}

type messageInput struct {
	_             struct{}       `additionalProperties:"true"`
	Body          string         `json:"body,omitempty"`
	BodyBase64    []byte         `json:"body_base64,omitempty"`
	MessageID     string         `json:"message_id,omitempty"`
	SessionID     string         `json:"session_id,omitempty"`
	MessageType   string         `json:"message_type,omitempty"`
	Properties    map[string]any `json:"properties,omitempty" doc:"Strings, numbers and booleans"`
	ScheduledTime string         `json:"scheduled_time,omitempty" format:"date-time"`
	Delay         string         `json:"delay,omitempty" example:"30s"`
	TimeToLive    string         `json:"time_to_live,omitempty" example:"2h"`
	ContentType   string         `json:"content_type,omitempty"`
	CorrelationID string         `json:"correlation_id,omitempty"`
	ReplyTo       string         `json:"reply_to,omitempty"`
	Subject       string         `json:"subject,omitempty"`
	Priority      int            `json:"priority,omitempty" doc:"1 to 10; higher is delivered first"`
}

func (h *Handler) sendRoutes() {
	g := group{h, "send"}
	object := &huma.Schema{Type: huma.TypeObject}
	for _, to := range []struct{ path, noun, id string }{{"/v1/queues/{queue}", "queue", "ToQueue"}, {"/v1/topics/{topic}", "topic", "ToTopic"}} {
		add(g, "POST "+to.path+"/messages", route{
			id: "send" + to.id, summary: "Send a message to a " + to.noun, need: api.PermissionSend, scope: scopeEnqueue, status: http.StatusCreated,
			description: "The body is the message, and Content-Type is stored with it. The answer comes once it is stored.",
			rawBody:     anyBody, headers: append(messageParameters(), keyHeader, windowHeader),
		}, h.send)
		add(g, "POST "+to.path+"/batch", route{
			id: "sendBatch" + to.id, summary: "Send messages to a " + to.noun + ", all or none", need: api.PermissionSend, scope: scopeEnqueue, status: http.StatusCreated,
			description: "Each message has the fields of a line of parley send --from-ndjson, so a peeked message is valid input.",
			format:      formatMessages,
			rawBody:     map[string]*huma.Schema{"application/json": schemaOf[batchRequest](h)}, headers: append([]*huma.Param{keyHeader, windowHeader}, traceHeaders...),
		}, h.sendBatch)
		add(g, "POST "+to.path+"/cloudevents", route{
			id: "sendCloudEvents" + to.id, summary: "Send CloudEvents to a " + to.noun, need: api.PermissionSend, scope: scopeEnqueue, status: http.StatusCreated,
			description: "Takes CloudEvents 1.0 in binary, structured or batch mode. Without an Idempotency-Key, the events' sources and ids are the key.",
			format:      formatMessages,
			also:        map[int]string{http.StatusNoContent: "The events are stored, and the request has Prefer: reply"},
			rawBody:     map[string]*huma.Schema{cloudevent.Structured: object, cloudevent.Batch: {Type: huma.TypeArray, Items: object}, "*/*": {}},
			headers:     append(messageParameters(), keyHeader, windowHeader),
		}, h.sendCloudEvents)
	}
	h.joinedRoute(g)
}

func (h *Handler) send(ctx context.Context, c *call, _ *none) (api.Receipt, error) {
	m, err := c.message()
	if err != nil {
		return api.Receipt{}, err
	}
	sent, err := h.storeWithKey(ctx, c, api.SendOptions{}, m)
	if err != nil {
		return api.Receipt{}, err
	}
	return sent.Receipts[0], nil
}

func (h *Handler) sendBatch(ctx context.Context, c *call, _ *none) (api.Sent, error) {
	batch, err := splitBatch(usertext.TrimMark(c.body))
	if err != nil {
		return api.Sent{}, err
	}
	messages := make([]api.Outgoing, len(batch))
	properties := 0
	for i, text := range batch {
		if err := checkJSON(fmt.Sprintf("messages[%d]", i), text, http.StatusUnprocessableEntity); err != nil {
			return api.Sent{}, err
		}
		if messages[i], err = new(api.MessageInput).Parse(text); err != nil {
			return api.Sent{}, fmt.Errorf("messages[%d]: %w", i, err)
		}
		if properties += len(messages[i].Properties); properties > maxBatchProperties {
			return api.Sent{}, broker.ErrMessageSize.With("the batch has more than %d properties: split it", maxBatchProperties)
		}
		addTraceContext(c.r.Header, &messages[i])
	}
	return h.storeWithKey(ctx, c, api.SendOptions{}, messages...)
}

// splitBatch returns the JSON of each message, as parts of body. It keeps none beyond the limit, so that a long list takes no memory.
func splitBatch(body []byte) (messages [][]byte, err error) {
	in := jsontext.NewDecoder(bytes.NewBuffer(body), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) // each message is checked later
	expect := func(kind jsontext.Kind) bool {
		token, err := in.ReadToken()
		return err == nil && token.Kind() == kind && (kind != jsontext.KindString || token.String() == "messages")
	}
	count, isBatch := 0, expect(jsontext.KindBeginObject) && expect(jsontext.KindString) && expect(jsontext.KindBeginArray)
	for ; isBatch && in.PeekKind() != jsontext.KindEndArray; count++ {
		text, err := in.ReadValue()
		isBatch = err == nil
		if end := int(in.InputOffset()); isBatch && count < maxBatch {
			messages = append(messages, body[end-len(text):end])
		}
	}
	isBatch = isBatch && expect(jsontext.KindEndArray) && expect(jsontext.KindEndObject) && len(bytes.TrimSpace(in.UnreadBuffer())) == 0
	switch {
	case !isBatch || count == 0:
		return nil, invalid(`the body must be one JSON object such as {"messages":[{"body":"text"}]}`)
	case count > maxBatch:
		return nil, broker.ErrMessageSize.With("the batch has %d messages, and the limit is %d: split it", count, maxBatch)
	}
	return messages, nil
}

// cloudEventsInput documents what the guard reads. The CloudEvents webhook specification requires it.
type cloudEventsInput struct {
	AccessToken string `query:"access_token" blank:"ok" doc:"The token, for a sender that cannot set the header Authorization"`
	Prefer      string `header:"Prefer" doc:"With reply, as Knative sends it, the answer is 204, because that sender takes a body for a reply event"`

	TypeFromEvent bool `query:"type_from_event" doc:"Each event's type is also its message type"`
}

func (h *Handler) sendCloudEvents(ctx context.Context, c *call, in *cloudEventsInput) (api.Sent, error) {
	messages, err := cloudevent.Parse(c.r.Header, c.body, maxBatch, maxBatchProperties)
	if errors.Is(err, cloudevent.ErrFormat) {
		err = newProblem(http.StatusUnsupportedMediaType, "UnsupportedMediaType", err.Error())
	}
	if err != nil {
		return api.Sent{}, err
	}
	if strings.EqualFold(in.Prefer, "reply") {
		c.respondWith = http.StatusNoContent
	}
	const keyPrefix = "cloudevents/"
	key, eventKeys := []byte(keyPrefix), make([]string, len(messages))
	for i := range messages {
		if err := readMessageHeaders(c.r.Header, &messages[i]); err != nil {
			return api.Sent{}, err
		}
		if in.TypeFromEvent {
			if messages[i].Type != "" {
				return api.Sent{}, invalid("send Parley-Message-Type or type_from_event, not both")
			}
			messages[i].Type = messages[i].Properties["event"]
		}
		identity := cloudevent.Identity(&messages[i])
		key, eventKeys[i] = append(key, identity...), keyPrefix+string(identity)
	}
	opt := api.SendOptions{IdempotencyKey: string(key), AnyContent: true}
	if len(messages) > 1 {
		opt.MessageKeys = eventKeys
	}
	return h.storeWithKey(ctx, c, opt, messages...)
}

// storeWithKey sends to the entity in the path.
func (h *Handler) storeWithKey(ctx context.Context, c *call, opt api.SendOptions, messages ...api.Outgoing) (api.Sent, error) {
	opt, err := c.sendOptions(opt)
	if err != nil {
		return api.Sent{}, err
	}
	return h.store(ctx, c, c.entity(), opt, messages...)
}

// sendOptions completes opt for this caller. The request's Idempotency-Key, if it has one, replaces the key of opt.
func (c *call) sendOptions(opt api.SendOptions) (api.SendOptions, error) {
	key, err := c.idempotencyKey()
	if err != nil {
		return opt, err
	}
	if key != "" {
		// Each kind of key has its own prefix, so that a token holder cannot suppress a webhook delivery.
		opt = api.SendOptions{IdempotencyKey: "request/" + key}
	}
	opt.IdempotencyWindow = c.h.options.IdempotencyWindow
	if windows := c.r.Header[windowHeader.Name]; windows != nil {
		window, err := timestamp.ParseDuration(windows[0])
		if err != nil || window < time.Second || len(windows) > 1 || opt.IdempotencyKey == "" {
			return opt, invalid("send one %s of at least 1s, such as 5m, and only with an Idempotency-Key", windowHeader.Name)
		}
		opt.IdempotencyWindow = min(opt.IdempotencyWindow, window)
	}
	return opt, nil
}

// idempotencyKey returns "" if the request has none.
func (c *call) idempotencyKey() (string, error) {
	keys := c.r.Header["Idempotency-Key"]
	if keys == nil {
		return "", nil
	}
	key := strings.Trim(keys[0], `"`) // the IETF draft quotes it, and most clients do not
	if len(keys) > 1 || key == "" || len(key) > maxKeyBytes {
		return "", invalid("send one Idempotency-Key of 1 to %d bytes, such as a UUID", maxKeyBytes)
	}
	return key, nil
}

func (h *Handler) store(ctx context.Context, c *call, queue string, opt api.SendOptions, messages ...api.Outgoing) (api.Sent, error) {
	sent, err := h.admin.SendWith(ctx, queue, opt, messages...)
	return sent, c.noteSend(opt, sent.Replayed, err)
}

// noteSend marks the response to a replayed send, and returns err with advice for an HTTP client.
func (c *call) noteSend(opt api.SendOptions, replayed bool, err error) error {
	if replayed {
		c.Header().Set("Idempotent-Replayed", "true")
	}
	if errors.Is(err, broker.ErrUnknownStored) && opt.IdempotencyKey == "" {
		return broker.ErrUnknownStored.With("a repeat may store it twice; send an Idempotency-Key to make repeats safe")
	}
	return err
}
