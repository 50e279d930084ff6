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
	if strings.IndexFunc(b.String(), hidden) < 0 {
		return b.Bytes(), nil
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

// nodeOf is v as YAML. It is encoded between brackets, where every text of several lines is in quotes: without them the encoder writes one that begins
// with a space, a tab or a line break in a way that nobody reads as that text, nor it itself.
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

// hidden reports whether r does not show itself, and the encoder writes it as it is.
func hidden(r rune) bool {
	return r >= 0x7f && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}

// layOut gives everything lines of its own, but texts that only quotes can hold: what is hidden can be escaped nowhere else.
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

// Plain is v as JSON can have it, with the keys of the file.
func Plain(v any) (plain any, err error) {
	n, err := nodeOf(v)
	if err != nil {
		return nil, err
	}
	return plain, n.Decode(&plain)
}
