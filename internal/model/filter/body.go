package filter

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"sync"

	"parley/internal/text/usertext"
)

// bodyValue is what a body has at a path.
type bodyValue struct {
	Value
	structure string // "an object" or "an array", which has no Value
	repeated  string // the part of the path that the body has twice. Parsers disagree on which counts, so a handler might see the other
}

// SetBody lets rules read the paths of a JSON body. load is called once, and only when a rule gets to a path.
func (m *Message) SetBody(paths *BodyPaths, load func() ([]byte, error)) {
	m.body = sync.OnceValues(func() (map[string]bodyValue, error) {
		body, err := load()
		if err != nil {
			return nil, fmt.Errorf("the body cannot be read: %w", err)
		}
		return paths.find(body)
	})
}

// inBody returns what the body has at the path n.
func (n *node) inBody(m *Message) (bodyValue, error) {
	if m.body == nil {
		return bodyValue{}, fail(n, "only the rules of a subscription can read a body")
	}
	values, err := m.body()
	if err != nil {
		return bodyValue{}, fail(n, "%v", err)
	}
	v := values[n.key]
	if v.repeated != "" {
		return v, fail(n, "the body has %s twice", v.repeated)
	}
	return v, nil
}

// presence is evaluate for EXISTS and IS NULL, which also take an object or an array.
func (n *node) presence(m *Message) (Value, error) {
	if n.op == opBody {
		if v, _ := n.inBody(m); v.structure != "" {
			return Bool(true), nil
		}
	}
	return n.evaluate(m)
}

// find checks all of body, and returns its values by path.
func (at *BodyPaths) find(body []byte) (map[string]bodyValue, error) {
	text, err := usertext.Decode(body)
	values, in := map[string]bodyValue{}, jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if err == nil {
		err = at.read(in, values)
	}
	if err != nil || len(bytes.Trim(in.UnreadBuffer(), " \t\r\n")) > 0 {
		const remedy = "send JSON, or begin the rule with a condition that leaves such messages out"
		return nil, fmt.Errorf("the body is not JSON, from byte %d on; %s", in.InputOffset()+1, remedy)
	}
	return values, nil
}

// read consumes the next value of in, which is at the path at; nil is a path that no rule reads.
func (at *BodyPaths) read(in *jsontext.Decoder, values map[string]bodyValue) error {
	if at == nil {
		return in.SkipValue()
	}
	if earlier, isRepeated := values[at.key]; isRepeated {
		if earlier.repeated == "" {
			at.markRepeated(at.key, values)
		}
		return in.SkipValue()
	}
	first, err := in.ReadToken()
	if err != nil {
		return err
	}
	kind := first.Kind()
	values[at.key] = valueOfToken(first)
	if kind != jsontext.KindBeginObject && kind != jsontext.KindBeginArray {
		return nil
	}
	for index := 0; in.PeekKind() != jsontext.KindEndObject && in.PeekKind() != jsontext.KindEndArray; index++ {
		key := strconv.Itoa(index)
		if kind == jsontext.KindBeginObject {
			name, err := in.ReadToken()
			if err != nil {
				return err
			}
			key = name.String()
		}
		if err := at.below[key].read(in, values); err != nil {
			return err
		}
	}
	_, err = in.ReadToken()
	return err
}

func (at *BodyPaths) markRepeated(key string, values map[string]bodyValue) {
	values[at.key] = bodyValue{repeated: key}
	for _, below := range at.below {
		below.markRepeated(key, values)
	}
}

func valueOfToken(t jsontext.Token) bodyValue {
	switch t.Kind() {
	case jsontext.KindBeginObject:
		return bodyValue{structure: "an object"}
	case jsontext.KindBeginArray:
		return bodyValue{structure: "an array"}
	case jsontext.KindString:
		return bodyValue{Value: String(t.String())}
	case jsontext.KindTrue, jsontext.KindFalse:
		return bodyValue{Value: Bool(t.Bool())}
	case jsontext.KindNumber:
		v, isInteger := parse(t.String(), KindInt)
		if !isInteger {
			v, _ = parse(t.String(), KindFloat) // infinite if it is too large
		}
		return bodyValue{Value: v}
	default:
		return bodyValue{Value: Null()}
	}
}
