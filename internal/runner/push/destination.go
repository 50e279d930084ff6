package push

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode"

	"golang.org/x/net/idna"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// Reasons of the dead letters that a push plugin makes without retrying.
const (
	reasonInvalidDestination = "InvalidDestination"
	reasonGone               = "DestinationGone"
)

// maxURL is what common servers accept in a request line.
const maxURL = 8 << 10

// minMasterKey is the least size of a secret that keys are derived from, in bytes.
const minMasterKey = 16

// destinationError is a message's URL that no retry can make work.
type destinationError struct{ error }

// destination returns the URL that the message m asks for.
func (p *Pusher) destination(m *broker.Message) string {
	return strings.TrimSpace(m.Properties[p.options.URLProperty])
}

// requestTo returns a POST to a URL that a customer typed. Like a browser, it accepts international domain names and spaces in the query.
func requestTo(destination string, body []byte) (*model.HTTPRequest, error) {
	if len(destination) > maxURL {
		return nil, fmt.Errorf("the URL has %d bytes, more than %d", len(destination), maxURL)
	}
	u, err := outbound.ParseURL(destination)
	if err != nil {
		return nil, err
	}
	if strings.ContainsFunc(u.Host, func(r rune) bool { return r > unicode.MaxASCII }) {
		if ascii, err := idna.Lookup.ToASCII(u.Hostname()); err == nil {
			u.Host = strings.Replace(u.Host, u.Hostname(), ascii, 1)
		}
	}
	u.RawQuery = strings.ReplaceAll(u.RawQuery, " ", "%20")
	req, err := outbound.NewRequest(http.MethodPost, u.String(), body)
	if err == nil && req.URL.Scheme == "https" { // some virtual hosts do not match a Host header with the default port
		req.URL.Host = strings.TrimSuffix(req.URL.Host, ":443")
	}
	return req, err
}

// newRequestFor returns a POST of m to the plugin's URL, or to its own.
func (p *Pusher) newRequestFor(m *broker.Message) (*model.HTTPRequest, error) {
	property := p.options.URLProperty
	if property == "" {
		return p.newRequest(m.Body)
	}
	if p.destination(m) == "" {
		return nil, destinationError{fmt.Errorf("the message has no property %s with its URL (the name is case-sensitive)", property)}
	}
	req, err := requestTo(p.destination(m), m.Body)
	if err != nil {
		return nil, destinationError{fmt.Errorf("property %s: %w", property, err)}
	}
	return req, nil
}

// deriveKey returns the signing key of a destination, from which its holder learns nothing about the others.
func deriveKey(master []byte, destination string) []byte {
	mac := hmac.New(sha256.New, master)
	mac.Write([]byte(destination))
	return mac.Sum(nil)
}

// SigningKeys returns the keys that verify requests to a message's URL, one for each of Options.SigningSecrets, in the form whsec_BASE64. It
// rejects a URL that is malformed or has no grant.
func (p *Pusher) SigningKeys(destination string) ([]string, error) {
	if p.options.URLProperty == "" {
		return nil, errors.New("the plugin has a fixed URL, so its receiver verifies with the signing secret itself")
	}
	if len(p.options.SigningSecrets) == 0 {
		return nil, errors.New("the plugin signs nothing: add push.signing_secrets")
	}
	destination = strings.TrimSpace(destination)
	req, err := requestTo(destination, nil)
	if err != nil {
		return nil, err
	}
	if err := p.rules.Check(req); err != nil {
		return nil, explainMissingGrant(err)
	}
	keys := make([]string, len(p.options.SigningSecrets))
	for i, name := range p.options.SigningSecrets {
		key, err := p.signingKey(name, destination)
		if err != nil {
			return nil, err
		}
		keys[i] = "whsec_" + base64.StdEncoding.EncodeToString(key)
	}
	return keys, nil
}

// explainMissingGrant adds the commonest cause.
func explainMissingGrant(err error) error {
	if missing, ok := errors.AsType[*outbound.MissingGrantError](err); ok && strings.HasPrefix(missing.Origin, "http://") {
		return fmt.Errorf("the URL is not https, and %w", err)
	}
	return err
}

// CheckSharedHeader rejects a configured header that would hand a credential to every URL that a message names.
func CheckSharedHeader(name, value string) error {
	if name = http.CanonicalHeaderKey(name); len(SecretsIn(value)) == 0 && name != "Authorization" && name != "Cookie" {
		return nil
	}
	return fmt.Errorf("with url_property, the header %s would give its secret to every destination; use signing_secrets, or a user and password in each URL", name)
}
