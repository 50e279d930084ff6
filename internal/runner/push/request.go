package push

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// keyLabel makes the idempotency key of a push differ from those that a handler makes for the same message.
const keyLabel = "parley.push"

// request makes the request for the message of inv.
func (p *Pusher) request(inv *host.Invocation) (*model.HTTPRequest, error) {
	if len(inv.Unit.Messages) != 1 {
		return nil, errors.New("a push plugin takes one message at a time: set top to 1")
	}
	m, key := &inv.Unit.Messages[0], inv.Key(0, keyLabel)
	req, err := p.newRequestFor(m)
	if err != nil {
		return nil, err
	}
	req.Header = p.describe(m, inv)
	if m.ContentType == "" || outbound.AddHeader(req, "Content-Type", m.ContentType) != nil {
		req.Header.Set("Content-Type", sniffType(m.Body))
	}
	req.Header.Set("Idempotency-Key", key)
	return req, p.authenticate(req, p.destination(m), key, time.Now())
}

// newRequest returns a POST to the URL, with the current values of its secrets.
func (p *Pusher) newRequest(body []byte) (*model.HTTPRequest, error) {
	target, err := p.expand(p.options.URL, escapeParameterValue)
	if err != nil {
		return nil, err
	}
	return outbound.NewRequest(http.MethodPost, target, body)
}

// expand replaces each ${NAME} in text with what encode makes of that secret, given the text before it.
func (p *Pusher) expand(text string, encode func(before, secret string) string) (expanded string, err error) {
	end := 0
	for _, at := range secretReference.FindAllStringSubmatchIndex(text, -1) {
		secret, missing := p.secret(text[at[2]:at[3]])
		expanded += text[end:at[0]]
		expanded += encode(expanded, secret)
		end, err = at[1], cmp.Or(err, missing)
	}
	return expanded + text[end:], err
}

// escapeParameterValue keeps +, & and # in a value from changing the query. Elsewhere a secret is URL text, such as a whole path or query.
func escapeParameterValue(before, secret string) string {
	_, query, _ := strings.Cut(before, "?")
	if parameter := query[strings.LastIndex(query, "&")+1:]; strings.Contains(parameter, "=") {
		return url.QueryEscape(secret)
	}
	return secret
}

func sniffType(body []byte) string {
	if json.Valid(body) {
		return "application/json"
	}
	return "application/octet-stream"
}

// describe returns the metadata of a message as headers. Values are percent-encoded, so that a sender cannot inject headers.
func (p *Pusher) describe(m *broker.Message, inv *host.Invocation) http.Header {
	h := http.Header{"Parley-Attempt": {strconv.Itoa(inv.Attempt)}}
	set := func(name, value string) {
		if value != "" {
			h[name] = []string{url.PathEscape(value)}
		}
	}
	set("Parley-Message-Id", m.MessageID)
	set("Parley-Message-Type", m.Type)
	set("Parley-Correlation-Id", m.CorrelationID)
	set("Parley-Subject", m.Subject)
	if p.options.URLProperty != "" { // the URL is a customer's, and the rest is internal
		return h
	}
	set("Parley-Queue", inv.Queue)
	set("Parley-Session-Id", m.SessionID)
	set("Parley-Conversation", m.Conversation)
	properties := url.Values{}
	for name, value := range m.Properties {
		if !broker.SystemProperty(name) && !broker.TraceProperty(name) {
			properties.Set(name, value)
		}
	}
	if len(properties) > 0 {
		h["Parley-Properties"] = []string{properties.Encode()}
	}
	return h
}

var secretReference = regexp.MustCompile(`\$\{(\w+)\}`)

// SecretsIn returns the names of the secrets that a URL or header value refers to.
func SecretsIn(value string) (names []string) {
	for _, match := range secretReference.FindAllStringSubmatch(value, -1) {
		names = append(names, match[1])
	}
	return names
}

// authenticate adds the configured headers and the Standard Webhooks signature.
func (p *Pusher) authenticate(req *model.HTTPRequest, destination, id string, now time.Time) error {
	for name, value := range p.options.Headers {
		value, err := p.expand(value, func(_, secret string) string { return secret })
		req.Header.Del(name)
		if err = cmp.Or(err, outbound.AddHeader(req, name, value)); err != nil {
			return err
		}
	}
	if len(p.options.SigningSecrets) == 0 {
		return nil
	}
	timestamp, signatures := strconv.FormatInt(now.Unix(), 10), make([]string, len(p.options.SigningSecrets))
	for i, name := range p.options.SigningSecrets {
		key, err := p.signingKey(name, destination)
		if err != nil {
			return err
		}
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(id + "." + timestamp + "."))
		mac.Write(req.Body)
		signatures[i] = "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
	}
	req.Header.Set("Webhook-Id", id)
	req.Header.Set("Webhook-Timestamp", timestamp)
	req.Header.Set("Webhook-Signature", strings.Join(signatures, " "))
	return nil
}

func (p *Pusher) secret(name string) (string, error) {
	if value := p.options.Secrets.Value(name); value != "" {
		return value, nil
	}
	return "", fmt.Errorf("there is no secret %s: add secrets: {%[1]s: env:%[1]s} to the plugin", name)
}

// signingKey returns the key of a signing secret. destination matters only if URLs come from messages.
func (p *Pusher) signingKey(name, destination string) ([]byte, error) {
	secret, err := p.secret(name)
	if err != nil {
		return nil, err
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(strings.TrimSpace(secret), "whsec_"))
	if err != nil || len(key) == 0 {
		return nil, fmt.Errorf("the signing secret %s must be base64, optionally after whsec_; make one with: echo whsec_$(openssl rand -base64 32)", name)
	}
	if p.options.URLProperty == "" {
		return key, nil
	}
	if len(key) < minMasterKey { // every customer could test guesses against its own key
		return nil, fmt.Errorf("the signing secret %s has %d bytes, and with url_property needs %d; make one with: echo whsec_$(openssl rand -base64 32)", name, len(key), minMasterKey)
	}
	return deriveKey(key, destination), nil
}
