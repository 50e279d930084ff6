package catalog

import (
	"context"
	"errors"

	"golang.org/x/sync/semaphore"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/validate"
)

// checker validates bodies of one message type (MT-3).
type checker struct {
	letter string
	xml    bool
	check  func(ctx context.Context, body []byte) error
}

// NewChecker compiles the validation of a message type. Errors: those of validate.Compile.
func NewChecker(t broker.MessageType) (checker, error) {
	v, err := validate.Compile(t.Validation, t.Schemas)
	if err != nil {
		return checker{}, err
	}
	xml := t.Validation == "well_formed_xml" || t.Validation == "valid_xml"
	c := checker{letter: v.Letter(), xml: xml, check: v.Check}
	if t.Validation == validate.JSONSchema {
		c.check = withinDecodingMemory(c.check)
	}
	return c, nil
}

// A check against a JSON schema decodes the whole body. Unbounded, concurrent sends of ordinary size could take gigabytes.
const (
	decodingMemory = 128 << 20 // of all checks under way
	decodedPerByte = 64        // a list of tiny objects takes the most
	smallBody      = 4 << 10   // is checked without waiting
)

var decoding = semaphore.NewWeighted(decodingMemory)

// withinDecodingMemory makes check wait until there is memory for its body.
func withinDecodingMemory(check func(context.Context, []byte) error) func(context.Context, []byte) error {
	return func(ctx context.Context, body []byte) error {
		if len(body) > smallBody {
			cost := min(decodedPerByte*int64(len(body)), decodingMemory)
			if err := decoding.Acquire(ctx, cost); err != nil {
				return err
			}
			defer decoding.Release(cost)
		}
		return check(ctx, body)
	}
}

// storedChecker is the checker of a type that is defined already. One with schemas that are refused by now (an older version took them) fits no
// body: its messages bounce with the reason, and everything else of the namespace goes on.
func storedChecker(t broker.MessageType) (checker, error) {
	c, err := NewChecker(t)
	if !errors.Is(err, validate.ErrSchema) {
		return c, err
	}
	refuse := func(context.Context, []byte) error { return &validate.Error{Kind: t.Validation, Reason: err.Error()} }
	if t.Validation == validate.ValidXML {
		return checker{letter: "X", xml: true, check: refuse}, nil
	}
	return checker{letter: "N", check: refuse}, nil
}

// Arrival is the check of a body that the receiving side makes (MT-4): the code and text of the Error that bounces, or "". Both
// sides share the namespace's definitions, so it is made where the body is at hand: at the sender's commit or by the transmitter.
// Whether the service lists the contract (CT-8) is asked by the script that begins the conversation there, and never again.
// A check is bounded, and ends with ctx: that is the error.
func (d *Known) Arrival(ctx context.Context, ep *record.Endpoint, m *broker.Outgoing) (code, text string, err error) {
	if ep == nil {
		return "", "", nil
	}
	typ := m.Type
	if typ == "" {
		typ = broker.TypeDefault
	}
	return d.invalid(ctx, typ, m.Body, ep.Role == "T")
}

// invalid returns the negative code and the text of the Error that bounces, or "" when body is fit for its type. initiator says
// which side receives it (MT-4).
func (d *Known) invalid(ctx context.Context, typ string, body []byte, toInitiator bool) (code, text string, err error) {
	c, ok := d.checks[typ]
	if !ok {
		return "", "", nil
	}
	var refused *validate.Error
	if err := c.check(ctx, body); !errors.As(err, &refused) {
		return "", "", err
	}
	code = "-8430"
	if c.xml {
		code = "-9615"
		if toInitiator {
			code = "-9616"
		}
	}
	return code, broker.Truncate("The message of type '" + typ + "' failed validation: " + refused.Error()), nil
}
