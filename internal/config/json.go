package config

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"strings"

	"go.yaml.in/yaml/v3"

	"parley/internal/text/usertext"
)

// parseDocument returns the top node of data, or nil if it has none. JSON has its own parser, because the YAML package rejects or changes
// some valid JSON: the escape \/, surrogate pairs, tabs, long keys, and line separators in strings.
func parseDocument(name string, data []byte) (*yaml.Node, error) {
	data = usertext.TrimMark(data)
	start, isObject := bytes.CutPrefix(bytes.TrimSpace(data), []byte("{"))
	if !isObject {
		return document(name, data)
	}
	syntax, malformed := errors.AsType[*json.SyntaxError](json.Unmarshal(data, &struct{}{}))
	if !malformed {
		p := jsonParser{name: name, data: data, line: 1, tokens: jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true))}
		return p.value()
	}
	root, err := document(name, data)                                // YAML's flow style starts with a brace too
	meantAsJSON := bytes.IndexAny(bytes.TrimSpace(start), `"/`) == 0 // it starts with a quoted key, or a comment that JSON lacks
	if err != nil && meantAsJSON && !strings.Contains(syntax.Error(), "max depth") {
		return nil, refuse(name, 1+bytes.Count(data[:syntax.Offset-1], []byte("\n")), "invalid JSON: %v", syntax)
	}
	return root, err
}

// jsonParser turns valid JSON into the nodes that the YAML package would make of it. Duplicate keys are left to the decoder, which names both lines.
type jsonParser struct {
	name   string
	data   []byte
	tokens *jsontext.Decoder
	offset int64 // offset up to which lines have been counted
	line   int
}

func (p *jsonParser) value() (*yaml.Node, error) {
	token, err := p.tokens.ReadToken()
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok { // encoding/json has already found every other syntax error
		return nil, refuse(p.name, p.lineAt(syntax.ByteOffset), `a string has half of a surrogate pair; write both \u escapes, or the character itself`)
	}
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.ScalarNode, Line: p.lineAt(p.tokens.InputOffset())}
	switch token.Kind() {
	case '{':
		n.Kind, n.Tag = yaml.MappingNode, "!!map"
		return n, p.content(n)
	case '[':
		n.Kind, n.Tag = yaml.SequenceNode, "!!seq"
		return n, p.content(n)
	case 'n':
		n.Tag = "!!null" // without a value, so that a string does not become "null"
	case '"':
		n.Tag, n.Value, n.Style = "!!str", token.String(), yaml.DoubleQuotedStyle
	default:
		n.Value = token.String()
		n.Tag = n.ShortTag()
	}
	return n, nil
}

// content reads the rest of an object or a list.
func (p *jsonParser) content(n *yaml.Node) error {
	for p.tokens.PeekKind() != '}' && p.tokens.PeekKind() != ']' {
		if p.tokens.StackDepth() > MaxDepth {
			return refuse(p.name, p.line, deep, MaxDepth)
		}
		child, err := p.value()
		if err != nil {
			return err
		}
		n.Content = append(n.Content, child)
	}
	_, err := p.tokens.ReadToken()
	return err
}

// lineAt returns the line of an offset. Offsets must not decrease.
func (p *jsonParser) lineAt(offset int64) int {
	p.line += bytes.Count(p.data[p.offset:offset], []byte("\n"))
	p.offset = offset
	return p.line
}
