package console

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// parseProperties reads one property per line, in the syntax of parley send --prop: name=text, or name:=literal for other types.
func parseProperties(m *api.Outgoing, text string) error {
	number := 0
	for line := range strings.SplitSeq(unixLines(text), "\n") {
		if len(m.Properties) > 2*model.MaxProperties { // closer to the limit, the broker counts exactly
			return broker.ErrPropertyCount.With("the limit is %d properties; put them into the body", model.MaxProperties)
		}
		if number++; strings.TrimSpace(line) == "" {
			continue
		}
		if err := parseProperty(m, line); err != nil {
			detail, _ := broker.Explain(err)
			return broker.ErrInvalid.With("line %d of the properties: %s", number, detail)
		}
	}
	return nil
}

func parseProperty(m *api.Outgoing, line string) error {
	name, text, ok := strings.Cut(line, "=")
	name, typed := strings.CutSuffix(name, ":")
	if !ok || name == "" {
		return broker.ErrInvalid.With("expected name=text or name:=42, got %.60q", line)
	}
	if _, twice := m.Properties[name]; twice {
		return broker.ErrInvalid.With("%q is set twice", name)
	}
	if !typed {
		return m.SetProperty(name, text)
	}
	value, err := api.ParseLiteral(text)
	if err != nil {
		return err
	}
	return m.SetProperty(name, value)
}

// editableProperties are the names of the properties that survive a round trip through propertyLines and parseProperties, sorted.
// An edit keeps the others as they are.
func editableProperties(values map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(name string) bool {
		return broker.SystemProperty(name) || strings.ContainsAny(name, "=\r\n") || strings.HasSuffix(name, ":") || !utf8.ValidString(values[name])
	})
}

// propertyLines is the inverse of parseProperties.
func propertyLines(values map[string]string, types map[string]broker.PropertyType) string {
	var lines strings.Builder
	for _, name := range editableProperties(values) {
		operator, value := ":=", values[name]
		switch types[name] {
		case broker.PropertyText:
			if strings.ContainsFunc(value, unicode.IsControl) {
				quoted, _ := json.Marshal(value) // a string always encodes
				value = string(quoted)
			} else {
				operator = "="
			}
		case broker.PropertyTime:
			value = "@" + value
		case broker.PropertyFloat:
			if !strings.ContainsAny(value, ".eE") {
				value += ".0"
			}
		}
		lines.WriteString(name + operator + value + "\n")
	}
	return lines.String()
}

// unixLines undoes the CRLF line endings that browsers give the content of a textarea.
func unixLines(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }
