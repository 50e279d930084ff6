package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/param"
)

type peekInput struct {
	param.Page
	param.Condition
	Conversation string `query:"conversation" doc:"Only the conversation with this handle"`
}

type editRequest struct {
	Body             *string                    `json:"body,omitempty" doc:"The new body"`
	BodyBase64       *[]byte                    `json:"body_base64,omitempty" doc:"The new body, if it is not text"`
	SessionID        string                     `json:"session_id,omitempty" doc:"Only for a message that has none"`
	Properties       map[string]json.RawMessage `json:"properties,omitempty" doc:"Properties to set"`
	RemoveProperties []string                   `json:"remove_properties,omitempty"`
	ContentType      *string                    `json:"content_type,omitempty"`
	CorrelationID    *string                    `json:"correlation_id,omitempty"`
	PartitionKey     *string                    `json:"partition_key,omitempty"`
	ReplyTo          *string                    `json:"reply_to,omitempty"`
	ReplyToSessionID *string                    `json:"reply_to_session_id,omitempty"`
	Subject          *string                    `json:"subject,omitempty"`
	To               *string                    `json:"to,omitempty"`
}

type editInput struct {
	param.MessageID
	Body editRequest
}

type deadLetterInput struct {
	param.MessageID
	Body *deadLetterRequest
}

const editDescription = "Enqueues a changed copy. The original stays as a dead letter that names the copy, so a repeat fails with 409 Resubmitted."

func (h *Handler) messageRoutes() {
	g := group{h, "messages"}
	add(g, "GET /v1/queues/{queue}/messages", route{id: "peek", summary: "List messages without locking them", need: api.PermissionPeek, scope: scopeEntity}, h.peek)
	const message = " /v1/queues/{queue}/messages/{sequence_number}"
	add(g, "GET"+message, route{id: "getMessage", summary: "Show a message without locking it", need: api.PermissionPeek, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *param.MessageID) (api.Message, error) {
			return h.admin.Message(ctx, c.entity(), c.sequenceNumber())
		})
	add(g, "DELETE"+message, route{id: "deleteMessage", summary: "Delete a waiting message", need: api.PermissionManage, scope: scopeEntity},
		func(ctx context.Context, c *call, _ *param.MessageID) (api.MessageRemoved, error) {
			return h.admin.DeleteMessage(ctx, c.entity(), c.sequenceNumber())
		})
	add(g, "POST"+message+"/cancel", route{
		id: "cancelMessage", summary: "Delete a message if it is still scheduled", need: api.PermissionManage, orOwner: true, scope: scopeEntity,
		description: "With an Idempotency-Key, a repeat within a minute succeeds again.", headers: []*huma.Param{keyHeader},
	}, h.cancel)
	add(g, "POST"+message+"/dead-letter", route{
		id: "deadLetterMessage", summary: "Dead-letter a waiting message", need: api.PermissionOperate, scope: scopeDeadLetter,
		description: "The role operate may move only the message that has turned its queue OFF, and not change it.",
	},
		func(ctx context.Context, c *call, in *deadLetterInput) (api.MessageRemoved, error) {
			asked := cmp.Or(in.Body, &deadLetterRequest{})
			var changed api.Outgoing
			if err := addProperties(&changed, asked.Properties); err != nil {
				return api.MessageRemoved{}, err
			}
			return h.admin.DeadLetterMessage(ctx, api.DeadLetterMessageRequest{
				Path: c.entity(), SequenceNumber: c.sequenceNumber(), Reason: asked.Reason, Description: asked.Description,
				Changes: &api.PropertyChanges{Properties: changed.Properties, PropertyTypes: changed.PropertyTypes, RemoveProperties: asked.RemoveProperties},
			})
		})
	add(g, "POST"+message+"/edit", route{id: "editMessage", summary: "Replace a waiting message", description: editDescription, need: api.PermissionManage, scope: scopeEntity},
		func(ctx context.Context, c *call, in *editInput) (api.Edited, error) {
			return h.edit(ctx, c, c.entity(), &in.Body)
		})
}

func (h *Handler) peek(ctx context.Context, c *call, in *peekInput) (messagePage, error) {
	return pageOfMessages(in.Page, func(from int64, n int, yield func(api.Message) bool) (api.Skipped, error) {
		return h.admin.PeekEach(ctx, api.PeekRequest{Path: c.entity(), From: from, Max: n, Conversation: strings.ToLower(in.Conversation), Condition: api.Condition(in.Condition)}, yield)
	})
}

func (h *Handler) cancel(ctx context.Context, c *call, _ *param.MessageID) (api.MessageRemoved, error) {
	key, err := c.idempotencyKey()
	if err != nil {
		return api.MessageRemoved{}, err
	}
	removed, err := h.admin.CancelScheduled(ctx, c.entity(), []int64{c.sequenceNumber()}, key)
	if err != nil {
		return api.MessageRemoved{}, err
	}
	return removed[0], nil
}

func (h *Handler) edit(ctx context.Context, c *call, path string, in *editRequest) (api.Edited, error) {
	req := api.EditRequest{
		Path: path, SequenceNumber: c.sequenceNumber(), Body: in.BodyBase64, SessionID: in.SessionID, RemoveProperties: in.RemoveProperties,
		Standard: map[string]string{},
	}
	if in.Body != nil {
		if req.Body != nil {
			return api.Edited{}, invalid("set body or body_base64, not both")
		}
		req.Body = new([]byte(*in.Body))
	}
	var changed api.Outgoing
	if err := addProperties(&changed, in.Properties); err != nil {
		return api.Edited{}, err
	}
	req.Properties, req.PropertyTypes = changed.Properties, changed.PropertyTypes
	for i, value := range [len(broker.StandardNames)]*string{in.ContentType, in.CorrelationID, in.PartitionKey, in.ReplyTo, in.ReplyToSessionID, in.Subject, in.To} {
		if value != nil {
			req.Standard[broker.StandardNames[i]] = *value
		}
	}
	return h.admin.EditMessage(ctx, req)
}
