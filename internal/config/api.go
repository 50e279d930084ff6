package config

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// API configures the HTTP API. A nil limit has the default of package httpapi.
type API struct {
	Listen            string    `yaml:"listen"`                                     // "": the API is off
	TLSCert           string    `yaml:"tls_cert" ifblank:"the API uses plain HTTP"` // PEM files, relative to the YAML file
	TLSKey            string    `yaml:"tls_key"`
	MaxBody           *Size     `yaml:"max_body"`
	MaxRequests       *int      `yaml:"max_requests"`
	MaxStreams        *int      `yaml:"max_streams"`
	IdempotencyWindow *Duration `yaml:"idempotency_window"`
}

// Webhook is one entry of webhooks.
type Webhook struct {
	Name           string    `yaml:"name"`
	Provider       string    `yaml:"provider"`
	Secret         *Secret   `yaml:"secret"`
	PreviousSecret *Secret   `yaml:"previous_secret"`
	Queue          string    `yaml:"queue"`
	Deduplicate    string    `yaml:"deduplicate"`
	Tolerance      *Duration `yaml:"tolerance"`
	KeepHeaders    []string  `yaml:"keep_headers"`
	Status         *int      `yaml:"status"`

	Events *[]string      `yaml:"events" ifblank:"every event is accepted"`
	Signal *WebhookSignal `yaml:"signal" ifblank:"deliveries become messages"`

	Type          string `yaml:"type"`
	TypeFromEvent Switch `yaml:"type_from_event"`

	// For the provider hmac only.
	SignatureHeader string `yaml:"signature_header"`
	Algorithm       string `yaml:"algorithm"`
	IDHeader        string `yaml:"id_header"`
	EventHeader     string `yaml:"event_header"`
	EventField      string `yaml:"event_field"`
}

// OnlyEvents returns the events that the webhook takes, or nil for all.
func (w *Webhook) OnlyEvents() []string {
	if w.Events == nil || slices.Equal(*w.Events, []string{"*"}) {
		return nil
	}
	return *w.Events
}

func (w *Webhook) hasEvents() bool {
	return w.Provider != "hmac" || w.EventHeader != "" || w.EventField != ""
}

// WebhookSignal turns a webhook's deliveries into signals to jobs.
type WebhookSignal struct {
	Name string    `yaml:"name"`
	Job  string    `yaml:"job"`
	Wait *Duration `yaml:"wait"`
}

// maxAPIBody keeps one atomic send from blocking Redis for long.
const maxAPIBody = 64 << 20

func (c *checker) api() {
	a := &c.f.Host.API
	c.address(a.Listen, "host", "api", "listen")
	if (a.TLSCert == "") != (a.TLSKey == "") {
		c.bad("tls_cert and tls_key go together: name both files, or neither", "host", "api")
	}
	c.refuse(inRange(a.MaxBody, 1<<10, maxAPIBody, fmt.Sprintf("max_body must be 1KiB to %v", Size(maxAPIBody))), "host", "api", "max_body")
	c.consolePath()
	c.consoleOIDC()
	c.atLeast(a.MaxRequests, 1, "host", "api", "max_requests")
	c.atLeast(a.MaxStreams, 1, "host", "api", "max_streams")
	c.refuse(inRange(a.IdempotencyWindow, second, Duration(model.MaxIdempotencyWindow), "idempotency_window must be 1s to 7d"),
		"host", "api", "idempotency_window")
}

var (
	webhookName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)
	headerName  = regexp.MustCompile(`^[A-Za-z0-9_-]*$`)
)

func (c *checker) webhooks() {
	for i := range c.f.Webhooks {
		w := &c.f.Webhooks[i]
		if !webhookName.MatchString(w.Name) {
			c.bad("a webhook needs a name of 1 to 64 letters, digits or . _ -, which becomes its path /hooks/NAME", "webhooks", i, "name")
		}
		c.unique("webhooks", i, w.Name)
		if w.Provider == "" {
			c.bad("webhook: provider is missing; use github, stripe, standard-webhooks or hmac", "webhooks", i)
		}
		c.oneOf(w.Provider, []string{"github", "stripe", "standard-webhooks", "hmac"}, "webhooks", i, "provider")
		if w.Secret == nil {
			c.bad("webhook: secret is missing; write env:VARIABLE or file:PATH", "webhooks", i)
		}
		c.name("webhooks", i, "queue", w.Queue, model.CheckQueueName)
		c.oneOf(w.Deduplicate, []string{"id", "body", "off"}, "webhooks", i, "deduplicate")
		c.webhookProvider(i, w)
		if w.Status != nil {
			c.oneOf(strconv.Itoa(*w.Status), []string{"200", "201", "202", "204"}, "webhooks", i, "status")
		}
		c.keepHeaders(i, w.KeepHeaders)
		c.webhookType(i, w)
		if w.Signal != nil {
			c.webhookSignal(i, w)
		} else {
			c.webhookTarget(i, w)
		}
		c.webhookEvents(i, w)
	}
}

// webhookTarget rejects settings of the webhook's queue, or of its topic's subscriptions, that its messages cannot meet.
func (c *checker) webhookTarget(i int, w *Webhook) {
	fairness := func(key string) {
		isMisspelled := func(header string) bool { return header != key && strings.EqualFold(header, key) }
		if j := slices.IndexFunc(w.KeepHeaders, isMisspelled); j >= 0 {
			c.bad(fmt.Sprintf("webhook %s keeps the header as %q, which is not the fairness key %q, so all its messages would share one key; spell both alike",
				w.Name, w.KeepHeaders[j], key), "webhooks", i, "keep_headers", j)
		}
	}
	if at := slices.IndexFunc(c.f.Queues, func(q Queue) bool { return q.Name == w.Queue }); at >= 0 {
		if orZero(c.f.Queues[at].RequiresSession) {
			c.bad(fmt.Sprintf("queue %q has requires_session, and webhook %s sets no session, so every delivery would get 422; use another queue", w.Queue, w.Name),
				"webhooks", i, "queue")
		}
		fairness(c.f.Queues[at].Fairness.Key)
	}
	if at := slices.IndexFunc(c.f.Topics, func(t Topic) bool { return t.Name == w.Queue }); at >= 0 {
		for _, s := range c.f.Topics[at].Subscriptions {
			fairness(s.Fairness.Key)
		}
	}
}

func isJSONPath(path string) bool {
	return !slices.Contains(strings.Split(path, "."), "") && !strings.HasPrefix(path, "$.") && !strings.Contains(path, "[")
}

func (c *checker) webhookEvents(i int, w *Webhook) {
	switch {
	case w.EventField == "":
	case w.Provider != "hmac" || w.EventHeader != "":
		c.bad("event_field applies only to the provider hmac without event_header; remove it", "webhooks", i, "event_field")
	case !isJSONPath(w.EventField):
		c.bad("event_field says where the body has the event: write keys and indexes joined by dots, such as meta.type", "webhooks", i, "event_field")
	}
	isNoName := func(event string) bool { return event == "" || strings.Contains(event, "*") }
	switch {
	case w.Events == nil && w.Signal != nil && w.hasEvents():
		c.bad(fmt.Sprintf(`every event of webhook %s would become the signal %q, a failure too; list the right ones under events, or write events: ["*"]`, w.Name, w.Signal.Name),
			"webhooks", i, "signal")
	case w.OnlyEvents() == nil:
	case len(*w.Events) == 0 || slices.ContainsFunc(*w.Events, isNoName):
		c.bad(`events must name each event in full; write events: ["*"] to take all`, "webhooks", i, "events")
	case !w.hasEvents():
		c.bad("events needs event_field or event_header, which says where a delivery has its event", "webhooks", i, "events")
	}
}

func (c *checker) webhookType(i int, w *Webhook) {
	key, fromEvent := "type", bool(w.TypeFromEvent)
	if fromEvent {
		key = "type_from_event"
	}
	switch {
	case w.Type == "" && !fromEvent:
	case w.Signal != nil:
		c.bad("a signal has no type; remove "+key, "webhooks", i, key)
	case w.Type != "" && fromEvent:
		c.bad("set type or type_from_event, not both", "webhooks", i, key)
	case fromEvent && !w.hasEvents():
		c.bad("type_from_event needs event_field or event_header, which says where a delivery has its event", "webhooks", i, key)
	case strings.Contains(w.Type, "{event}"):
		c.bad("type is a fixed name; to use each delivery's event, write type_from_event: on", "webhooks", i, key)
	case !fromEvent:
		c.refuse(cmp.Or(model.CheckPlainType(w.Type), model.CheckOutgoing(&broker.Outgoing{Type: w.Type}, broker.DefaultMaxMessageSize)), "webhooks", i, key)
	}
}

const maxSignalWait = 7 * 24 * time.Hour

func (c *checker) webhookSignal(i int, w *Webhook) {
	s := w.Signal
	c.refuse(model.CheckID("signal name", s.Name, model.MaxIDChars), "webhooks", i, "signal", "name")
	if !isJSONPath(s.Job) {
		c.bad("signal.job says where the body has the job's id: write keys and indexes joined by dots, such as data.items.0.order", "webhooks", i, "signal", "job")
	}
	c.refuse(inRange(s.Wait, second, Duration(maxSignalWait), "signal.wait must be 1s to 7d"), "webhooks", i, "signal", "wait")
	lacksJobs := slices.ContainsFunc(c.f.Queues, func(q Queue) bool { return q.Name == w.Queue && !q.settings(false).Jobs.On() })
	if lacksJobs || c.f.isTopic(w.Queue) {
		c.bad(fmt.Sprintf("a webhook with signal needs a queue with the setting jobs: {}, which %q is not", w.Queue), "webhooks", i, "queue")
	}
}

// keepHeaders checks the names of the headers that become properties.
func (c *checker) keepHeaders(i int, names []string) {
	seen := map[string]bool{}
	for j, name := range names {
		lower, problem := strings.ToLower(name), ""
		switch {
		case name == "" || !headerName.MatchString(name):
			problem = "is not a header name: use letters, digits, - and _, and list each header in full"
		case seen[lower]:
			problem = "is listed twice"
		case lower == "webhook" || lower == "event" || broker.TraceProperty(lower):
			problem = "is the name of a property that a webhook sets itself: remove it"
		case lower == "authorization" || lower == "proxy-authorization" || lower == "cookie":
			problem = "holds credentials, which everyone who reads the queue would see: remove it"
		}
		if seen[lower] = true; problem != "" {
			c.bad(fmt.Sprintf("keep_headers: %q %s", name, problem), "webhooks", i, "keep_headers", j)
		}
	}
}

// webhookProvider checks the keys that apply to some providers only.
func (c *checker) webhookProvider(i int, w *Webhook) {
	if w.Tolerance != nil && (w.Provider == "github" || w.Provider == "hmac") {
		c.bad("tolerance does not apply to "+w.Provider+", which signs no timestamp; use deduplicate: body to limit replays", "webhooks", i, "tolerance")
	}
	c.refuse(inRange(w.Tolerance, second, Duration(24*time.Hour), "tolerance must be 1s to 24h"), "webhooks", i, "tolerance")
	for _, key := range [][2]string{{"signature_header", w.SignatureHeader}, {"algorithm", w.Algorithm}, {"id_header", w.IDHeader}, {"event_header", w.EventHeader}} {
		if key[1] != "" && w.Provider != "hmac" {
			c.bad(key[0]+" applies only to the provider hmac; remove it", "webhooks", i, key[0])
		}
		if !headerName.MatchString(key[1]) {
			c.bad(fmt.Sprintf("%s must have only letters, digits, - and _, got %q", key[0], key[1]), "webhooks", i, key[0])
		}
	}
	c.oneOf(w.Algorithm, []string{"sha256", "sha512", "sha1"}, "webhooks", i, "algorithm")
	if w.Provider == "hmac" && w.Deduplicate == "id" && w.IDHeader == "" {
		c.bad("deduplicate: id needs id_header, the header with the delivery's id", "webhooks", i, "deduplicate")
	}
}
