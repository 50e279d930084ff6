package cases

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// Text writes a file of cases, or a part of one, as YAML. Characters that hide or reverse others are escaped: they may come from a sender.
func Text(v any) ([]byte, error) {
	n, err := nodeOf(v)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	w := yaml.NewEncoder(&b)
	w.SetIndent(2)
	if err := w.Encode(n); err != nil {
		return nil, err
	}
	var shown bytes.Buffer
	for _, r := range b.String() {
		switch {
		case !hidden(r):
			shown.WriteRune(r)
		case r > 0xffff:
			fmt.Fprintf(&shown, `\U%08x`, r)
		default:
			fmt.Fprintf(&shown, `\u%04x`, r)
		}
	}
	return shown.Bytes(), nil
}

// nodeOf converts v to a YAML node. It encodes in flow style, which quotes multi-line strings. In block style, the encoder writes a string that begins
// with a space, tab or line break in a form that does not round-trip.
func nodeOf(v any) (*yaml.Node, error) {
	var all yaml.Node
	err := all.Encode(struct {
		V any `yaml:"v,flow"`
	}{v})
	if err != nil {
		return nil, err
	}
	n := all.Content[1]
	layOut(n)
	return n, nil
}

// hidden reports whether r is invisible but would not be escaped by the encoder.
func hidden(r rune) bool {
	return r >= 0x7f && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}

// layOut switches n to block style, except for strings that need quotes, the only place where invisible characters can be escaped.
func layOut(n *yaml.Node) {
	n.Style &^= yaml.FlowStyle
	if n.Kind == yaml.ScalarNode {
		switch {
		case strings.IndexFunc(n.Value, hidden) >= 0:
			n.Style = yaml.DoubleQuotedStyle
		case strings.Contains(n.Value, "\n") && !strings.ContainsAny(n.Value[:1], " \t\n"):
			n.Style = yaml.LiteralStyle
		}
	}
	for _, c := range n.Content {
		layOut(c)
	}
}

// Plain converts v to JSON-compatible values, with the keys of the case file.
func Plain(v any) (plain any, err error) {
	n, err := nodeOf(v)
	if err != nil {
		return nil, err
	}
	return plain, n.Decode(&plain)
}
