// Package webhook verifies the signatures of incoming webhooks. It is pure: bytes and a clock in, a verdict out.
package webhook

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// DefaultTolerance is how far a signed timestamp may be from now, as in Stripe's and the Standard Webhooks libraries.
const DefaultTolerance = 5 * time.Minute

// Options describes how a sender signs.
type Options struct {
	Provider  string        // github, stripe, standard-webhooks or hmac
	Secrets   []string      // a signature by any of them is valid
	Tolerance time.Duration // default DefaultTolerance

	// For the provider hmac.
	SignatureHeader string // default X-Signature
	Algorithm       string // sha256 (the default), sha512 or sha1
	IDHeader        string
	EventHeader     string
}

// Delivery is what a verified request says about itself. Either field may be empty.
type Delivery struct{ ID, Event string }

// Error is why a delivery is not authentic.
type Error struct {
	Reason string // SignatureMissing, SignatureMismatch or TimestampOutOfRange
	text   string
}

// Error implements error.
func (e *Error) Error() string { return e.text }

// StrayCharacters describes what a secret probably has by mistake, or returns "".
func StrayCharacters(secret string) string {
	switch n := len(secret); {
	case strings.TrimSpace(secret) != secret:
		return "leading or trailing whitespace"
	case n > 1 && secret[0] == secret[n-1] && (secret[0] == '"' || secret[0] == '\''):
		return "quotes around it"
	}
	return ""
}

// Verifier verifies the deliveries of one sender.
type Verifier struct {
	options Options
	keys    [][]byte
	hash    func() hash.Hash
}

var algorithms = map[string]func() hash.Hash{"": sha256.New, "sha256": sha256.New, "sha512": sha512.New, "sha1": sha1.New}

// New checks opt. Its errors never contain a secret.
func New(opt Options) (*Verifier, error) {
	switch opt.Provider {
	case "github":
		opt.SignatureHeader, opt.Algorithm, opt.IDHeader, opt.EventHeader = "X-Hub-Signature-256", "", "X-GitHub-Delivery", "X-GitHub-Event"
	case "hmac":
		opt.SignatureHeader = cmp.Or(opt.SignatureHeader, "X-Signature")
	case "stripe", "standard-webhooks":
		opt.Algorithm, opt.Tolerance = "", cmp.Or(opt.Tolerance, DefaultTolerance)
	default:
		return nil, fmt.Errorf("the provider must be github, stripe, standard-webhooks or hmac, got %q", opt.Provider)
	}
	v := &Verifier{options: opt, hash: algorithms[opt.Algorithm]}
	if v.hash == nil {
		return nil, fmt.Errorf("the algorithm must be sha256, sha512 or sha1, got %q", opt.Algorithm)
	}
	for _, secret := range opt.Secrets {
		key := []byte(secret)
		if opt.Provider == "standard-webhooks" {
			var err error
			if key, err = decodeBase64(strings.TrimPrefix(secret, "whsec_")); err != nil {
				return nil, fmt.Errorf("a standard-webhooks secret must be base64, optionally after whsec_, and this one has %s",
					cmp.Or(StrayCharacters(secret), "other characters; if the sender uses it as plain text, encode it with base64 first"))
			}
		}
		v.keys = append(v.keys, key)
	}
	if len(v.keys) == 0 || slices.ContainsFunc(v.keys, func(key []byte) bool { return len(key) == 0 }) {
		return nil, errors.New("the secret is empty")
	}
	return v, nil
}

// HasIDs reports whether the sender gives each delivery an id.
func (v *Verifier) HasIDs() bool { return v.options.Provider != "hmac" || v.options.IDHeader != "" }

// Verify checks the signature of a request over its raw body.
func (v *Verifier) Verify(header http.Header, body []byte, now time.Time) (Delivery, error) {
	switch v.options.Provider {
	case "stripe":
		return v.stripe(header, body, now)
	case "standard-webhooks":
		return v.standard(header, body, now)
	}
	var signatures []string
	for part := range strings.SplitSeq(header.Get(v.options.SignatureHeader), ",") {
		part = strings.TrimSpace(part)
		if _, value, _ := strings.Cut(part, "="); strings.Trim(value, "=") != "" { // a label such as sha256=, and not the padding of base64
			part = value
		}
		signatures = append(signatures, part)
	}
	if err := v.check(v.options.SignatureHeader, "", body, signatures); err != nil {
		return Delivery{}, err
	}
	return Delivery{header.Get(v.options.IDHeader), header.Get(v.options.EventHeader)}, nil
}

// stripe verifies Stripe-Signature: t=SECONDS,v1=HEX[,v1=HEX].
func (v *Verifier) stripe(header http.Header, body []byte, now time.Time) (Delivery, error) {
	var timestamp string
	var signatures []string
	for part := range strings.SplitSeq(header.Get("Stripe-Signature"), ",") {
		switch scheme, value, _ := strings.Cut(strings.TrimSpace(part), "="); scheme {
		case "t":
			timestamp = value
		case "v1":
			signatures = append(signatures, value)
		}
	}
	if err := cmp.Or(v.check("Stripe-Signature", timestamp+".", body, signatures), v.checkTime(timestamp, now)); err != nil {
		return Delivery{}, err
	}
	return describe(body), nil
}

// standard verifies webhook-signature: v1,BASE64[ v1,BASE64]. Svix sends the same under names that start with svix-.
func (v *Verifier) standard(header http.Header, body []byte, now time.Time) (Delivery, error) {
	prefix := "webhook-"
	if header.Get("Webhook-Signature") == "" && header.Get("Svix-Signature") != "" {
		prefix = "svix-"
	}
	id, timestamp := header.Get(prefix+"id"), header.Get(prefix+"timestamp")
	var signatures []string
	for part := range strings.FieldsSeq(header.Get(prefix + "signature")) {
		if value, ok := strings.CutPrefix(part, "v1,"); ok {
			signatures = append(signatures, value)
		}
	}
	if err := cmp.Or(v.check(prefix+"signature", id+"."+timestamp+".", body, signatures), v.checkTime(timestamp, now)); err != nil {
		return Delivery{}, err
	}
	return Delivery{id, describe(body).Event}, nil
}

// check reports whether one of signatures, in hex or base64, is the HMAC of prefix and body.
func (v *Verifier) check(headerName, prefix string, body []byte, signatures []string) error {
	if len(signatures) == 0 || signatures[0] == "" {
		return &Error{"SignatureMissing", fmt.Sprintf("the header %s has no signature", headerName)}
	}
	for _, key := range v.keys {
		mac := hmac.New(v.hash, key)
		mac.Write([]byte(prefix))
		mac.Write(body)
		want := mac.Sum(nil)
		for _, text := range signatures {
			decode := decodeBase64
			if len(text) == hex.EncodedLen(len(want)) {
				decode = hex.DecodeString
			}
			if got, err := decode(text); err == nil && hmac.Equal(got, want) {
				return nil
			}
		}
	}
	return &Error{"SignatureMismatch", fmt.Sprintf("the signature in %s does not match the body: check the webhook's secret", headerName)}
}

var standardAlphabet = strings.NewReplacer("-", "+", "_", "/")

// decodeBase64 takes the standard and the URL-safe alphabet, with or without padding.
func decodeBase64(text string) ([]byte, error) {
	return base64.RawStdEncoding.DecodeString(standardAlphabet.Replace(strings.TrimRight(text, "=\r\n")))
}

func (v *Verifier) checkTime(timestamp string, now time.Time) error {
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	tolerance := int64(v.options.Tolerance / time.Second)
	if err != nil || seconds < now.Unix()-tolerance || seconds > now.Unix()+tolerance {
		return &Error{"TimestampOutOfRange", fmt.Sprintf("the signed timestamp is more than %v from this host's clock", v.options.Tolerance)}
	}
	return nil
}

// describe returns the top-level id and type of a JSON body, as far as they are strings.
func describe(body []byte) Delivery {
	var event struct{ ID, Type string }
	_ = json.Unmarshal(body, &event) // the body is opaque otherwise
	return Delivery{event.ID, event.Type}
}
