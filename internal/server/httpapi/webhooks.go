package httpapi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/server/httpapi/internal/webhook"
)

// webhookWindow is how long a delivery is remembered: as long as Stripe retries, and GitHub offers to redeliver.
const webhookWindow = 72 * time.Hour

// Signing describes how the sender of a webhook signs its deliveries.
type Signing = webhook.Options

// Webhook is served at POST /hooks/NAME.
type Webhook struct {
	Name    string
	Queue   string // or topic
	Signing Signing
	// Deduplicate drops repeats by "id" or by "body", or is "off". The default is "id" if the sender's deliveries have one,
	// else "off", or "body" with a Signal.
	Deduplicate string
	// KeepHeaders are request headers to store as properties, under the names as written here.
	KeepHeaders []string
	// Status answers a stored or repeated delivery: 200, 201 (the default), 202 or 204.
	Status int
	// Signal makes each delivery a signal to a job of Queue, instead of a message.
	Signal *WebhookSignal
	// Events, if not empty, are the only events to store. Others are acknowledged.
	Events []string
	// EventField is where the JSON body has the event, for a sender whose signature scheme has none. See WebhookSignal.Job.
	EventField string
	// Type is the type of its messages. With TypeFromEvent, that is each delivery's event instead.
	Type          string
	TypeFromEvent bool
	// MayLackQueue has a delivery get 503 instead of 404 while Queue does not exist, so that its sender retries.
	MayLackQueue bool
}

var errNoWebhook = newProblem(http.StatusNotFound, "WebhookNotFound", "this host has no webhook with that name")

type endpoint struct {
	Webhook
	verifier atomic.Pointer[webhook.Verifier]
}

func newEndpoint(w Webhook, verifier *webhook.Verifier) *endpoint {
	switch {
	case w.Deduplicate != "":
	case verifier.HasIDs():
		w.Deduplicate = "id"
	case w.Signal != nil:
		w.Deduplicate = "body"
	}
	e := &endpoint{Webhook: w}
	e.verifier.Store(verifier)
	return e
}

const configuredStatus = "The delivery is stored, and the webhook's config sets this status"

var otherDeliveryStatuses = map[int]string{http.StatusOK: configuredStatus + "; or the webhook does not take its event", http.StatusAccepted: configuredStatus, http.StatusNoContent: configuredStatus}

// PrepareWebhooks validates webhooks, and returns a function that serves them in place of the current ones.
func (h *Handler) PrepareWebhooks(webhooks []Webhook) (serve func(), err error) {
	endpoints := map[string]*endpoint{}
	for _, w := range webhooks {
		verifier, err := h.newVerifier(w.Name, w.Signing)
		if err != nil {
			return nil, err
		}
		if !slices.Contains([]string{"", "id", "body", "off"}, w.Deduplicate) {
			return nil, invalid("webhook %s: deduplicate must be id, body or off, got %q", w.Name, w.Deduplicate)
		}
		if _, other := otherDeliveryStatuses[w.Status]; !other && w.Status != 0 && w.Status != http.StatusCreated {
			return nil, invalid("webhook %s: status must be 200, 201, 202 or 204, got %d", w.Name, w.Status)
		}
		if w.Signal != nil && (w.Signal.Name == "" || w.Signal.Job == "") {
			return nil, invalid("webhook %s: signal needs name and job", w.Name)
		}
		if endpoints[w.Name] != nil {
			return nil, invalid("webhook %s is defined twice", w.Name)
		}
		endpoints[w.Name] = newEndpoint(w, verifier)
	}
	return func() { h.webhooks.Store(&endpoints) }, nil
}

// webhook returns nil if there is none with that name.
func (h *Handler) webhook(name string) *endpoint { return (*h.webhooks.Load())[name] }

func (h *Handler) newVerifier(name string, signing Signing) (*webhook.Verifier, error) {
	for _, secret := range signing.Secrets {
		if stray := webhook.StrayCharacters(secret); stray != "" {
			h.options.Logger.Warn("a webhook's secret has "+stray+"; unless the sender's has too, every delivery gets 401", slog.String("webhook", name))
		}
	}
	verifier, err := webhook.New(signing)
	if err != nil {
		return nil, invalid("webhook %s: %v", name, err)
	}
	return verifier, nil
}

// SetWebhookSecrets replaces the secrets of one webhook. After an error the current ones stay in use.
func (h *Handler) SetWebhookSecrets(name string, secrets []string) error {
	hook := h.webhook(name)
	if hook == nil {
		return invalid("there is no webhook %s", name)
	}
	signing := hook.Signing
	signing.Secrets = secrets
	verifier, err := h.newVerifier(name, signing)
	if err == nil {
		hook.verifier.Store(verifier)
	}
	return err
}

func (h *Handler) webhookRoutes() {
	add(group{h, "webhooks"}, "POST /hooks/{name}", route{
		id: "deliverWebhook", summary: "Deliver a signed webhook", scope: scopeSignature, status: http.StatusCreated, rawBody: anyBody, also: otherDeliveryStatuses,
		description: "Served for each entry of webhooks in the host's config file. The provider's signature takes the place of a token.",
	}, h.deliver)
	add(group{h, "webhooks"}, "POST /hooks/{plugin}/{name}", route{
		id: "deliverPluginWebhook", summary: "Deliver a signed webhook to a template's plugin", scope: scopeSignature, status: http.StatusCreated, rawBody: anyBody,
		also: otherDeliveryStatuses, description: "The plugin's own secret verifies it. An unknown plugin, an unset secret and a wrong signature all get the same 401.",
	}, h.deliverToPlugin)
}

func (h *Handler) deliver(ctx context.Context, c *call, _ *none) (api.Receipt, error) {
	hook := h.webhook(c.param("name"))
	if hook == nil {
		return api.Receipt{}, errNoWebhook
	}
	return h.deliverTo(ctx, c, hook)
}

func (h *Handler) deliverTo(ctx context.Context, c *call, hook *endpoint) (api.Receipt, error) {
	delivery, err := hook.verifier.Load().Verify(c.r.Header, c.body, time.Now())
	if err != nil {
		if invalid, ok := errors.AsType[*webhook.Error](err); ok {
			c.rejection.reason = invalid.Reason
		}
		return api.Receipt{}, broker.ErrUnauthenticated.With("%v", err)
	}
	delivery.Event = hook.eventOf(c.body, delivery.Event)
	if taken, err := hook.takes(delivery.Event); err != nil {
		c.rejection = rejection{verified: true, delivery: delivery.ID}
		return api.Receipt{}, err
	} else if !taken {
		c.respondWith = cmp.Or(hook.Status, http.StatusOK)
		return api.Receipt{}, nil
	}
	// A sender that has given up may never retry, so the delivery is stored even then.
	sent, err := h.storeDelivery(context.WithoutCancel(ctx), c, hook, delivery)
	if err != nil {
		c.rejection = rejection{verified: true, delivery: delivery.ID}
		return api.Receipt{}, err
	}
	c.respondWith = hook.Status
	return sent.Receipts[0], nil
}

func (h *Handler) storeDelivery(ctx context.Context, c *call, hook *endpoint, delivery webhook.Delivery) (api.Sent, error) {
	opt := api.SendOptions{IdempotencyWindow: webhookWindow, AnyContent: true, StoreWhileOff: true, ForgetOnPurge: true}
	switch hook.Deduplicate {
	case "id":
		if delivery.ID == "" {
			return api.Sent{}, invalid("the delivery has no id; if this sender gives none, set deduplicate to body or off")
		}
		opt.IdempotencyKey = "webhook/" + hook.Name + "/id/" + delivery.ID
	case "body":
		sum := sha256.Sum256(c.body)
		opt.IdempotencyKey = "webhook/" + hook.Name + "/body/" + string(sum[:])
	}
	m := api.Outgoing{Type: hook.Type, Body: c.body, Properties: map[string]string{}}
	if hook.TypeFromEvent {
		m.Type = delivery.Event
	}
	for _, name := range hook.KeepHeaders {
		if values := c.r.Header.Values(name); values != nil {
			m.Properties[name] = strings.Join(values, ", ")
		} else if strings.EqualFold(name, "Host") { // net/http keeps it apart
			m.Properties[name] = c.r.Host
		}
	}
	m.Properties["webhook"] = hook.Name
	m.ContentType = c.r.Header.Get("Content-Type")
	if model.CheckID("delivery id", delivery.ID, model.MaxIDChars) == nil {
		m.MessageID = delivery.ID
	}
	if delivery.Event != "" {
		m.Properties["event"] = delivery.Event
	}
	if hook.Signal != nil {
		id, err := jobIDAt(c.body, hook.Signal.Job)
		if err != nil {
			return api.Sent{}, err
		}
		opt.AsSignal, m.MessageID, m.TTL = hook.Signal.Name, id, hook.Signal.Wait
	}
	addTraceContext(c.r.Header, &m)
	asSender := admin.WithPrincipal(ctx, api.Principal{Name: hook.Name, Role: api.RoleSend}) // its signature is the delivery's authority
	sent, err := h.store(asSender, c, hook.Queue, opt, m)
	if hook.MayLackQueue && errors.Is(err, broker.ErrUnknownEntity) {
		err = newProblem(http.StatusServiceUnavailable, broker.ErrUnknownEntity.Reason, "the plugin of this webhook does not exist; retry when it has been deployed")
	}
	return sent, err
}

// SignWebhook returns the headers with which a webhook's sender would deliver body. It is for tests, so it rejects an event that the webhook
// would ignore. id and event may be "".
func (h *Handler) SignWebhook(name, id, event string, body []byte) (http.Header, error) {
	hook := h.webhook(name)
	if hook == nil {
		return nil, invalid("the config file has no webhook %q", name)
	}
	header, err := hook.verifier.Load().Sign(webhook.Delivery{ID: id, Event: event}, body, time.Now())
	if err != nil {
		return nil, invalid("webhook %s: %v", name, err)
	}
	delivery, _ := hook.verifier.Load().Verify(header, body, time.Now()) // the delivery itself reports these two errors
	event = hook.eventOf(body, delivery.Event)
	if taken, err := hook.takes(event); err == nil && !taken {
		return nil, invalid("webhook %s would ignore the event %q: its events are %s", name, event, strings.Join(hook.Events, ", "))
	}
	return header, nil
}
