package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/filter"
	"parley/internal/text/timestamp"
)

// ParseLiteral returns the value of a JSON scalar, or of a timestamp after @.
func ParseLiteral(text string) (any, error) {
	if at, ok := strings.CutPrefix(text, "@"); ok {
		return typedValue(broker.PropertyTime, at)
	}
	in := json.NewDecoder(strings.NewReader(text))
	in.UseNumber()
	var v any
	if err := in.Decode(&v); err != nil || in.More() || len(bytes.TrimSpace([]byte(text[in.InputOffset():]))) > 0 {
		return nil, invalid("the value after := must be a number, true, false, a quoted string or @timestamp, not %.100q; for a string write key=text", text)
	}
	return model.PropertyFromJSON(v)
}

// ParseParameters parses the Params of a Condition.
func ParseParameters(given []string) (map[string]filter.Value, error) {
	all := make([]broker.RuleParameter, len(given))
	for i, text := range given {
		name, value, ok := strings.Cut(strings.TrimPrefix(text, "@"), "=")
		if !ok {
			return nil, fmt.Errorf("expected name=value, got %q", text)
		}
		name, typed := strings.CutSuffix(name, ":")
		p := &all[i]
		if p.Name, p.Value = name, value; !typed {
			continue
		}
		v, err := ParseLiteral(value)
		if err == nil {
			p.Value, p.Type, err = broker.PropertyOf(v)
		} else if span, notSpan := timestamp.ParseDuration(value); notSpan == nil {
			p.Value, p.IsDuration, err = span.String(), true, nil
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return filter.Parameters(all)
}

// typedValue is t.Value for a user's text, in which a timestamp may have any form that timestamp.Parse reads.
func typedValue(t broker.PropertyType, text string) (any, error) {
	if t == broker.PropertyTime {
		if at, err := timestamp.Parse(text); err == nil {
			text = at.Format(time.RFC3339Nano)
		}
	}
	return t.Value(text)
}
