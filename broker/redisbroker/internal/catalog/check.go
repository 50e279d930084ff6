package catalog

import (
	"cmp"
	"context"
	"errors"

	"golang.org/x/sync/semaphore"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/validate"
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
	smallBody      = 4 << 10   // checked without waiting for memory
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

// storedChecker returns the checker of a stored message type. If its schemas no longer compile (an older version accepted them), it rejects
// every body: those messages bounce with the reason, and the rest of the namespace keeps working.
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

// Arrival runs the receiving side's body validation (MT-4). It returns the code and text of the Error to bounce, or "". Both
// sides share the definitions, so it runs where the body is available: at the sender's commit or in the transmitter. Whether the
// service lists the contract (CT-8) is checked once, by the script that begins the conversation there. err is set if ctx ends
// during the check.
func (d *Known) Arrival(ctx context.Context, ep *record.Endpoint, m *broker.Outgoing) (code, text string, err error) {
	if ep == nil {
		return "", "", nil
	}
	return d.invalid(ctx, cmp.Or(m.Type, broker.TypeDefault), m.Body, ep.Role == "T")
}

// invalid returns the negative code and the text of the Error that bounces, or "" when body is valid for its type. initiator
// says which side receives it (MT-4).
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
	return code, model.Truncate("The message of type '" + typ + "' failed validation: " + refused.Error()), nil
}
