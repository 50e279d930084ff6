package config

import (
	"bytes"

	"go.yaml.in/yaml/v3"
)

// Relocated returns the file as YAML, with all its environments and without comments. Each source and schema that is a key of paths is replaced.
func (f *File) Relocated(paths map[string]string) ([]byte, error) {
	if f.whole == nil {
		return nil, nil
	}
	root := (&decoder{name: f.name}).expanded(f.whole)
	for _, level := range append([]*yaml.Node{root}, contentOf(root, environmentsKey)...) {
		var files []*yaml.Node
		for _, plugin := range contentOf(level, "plugins") {
			files = append(files, child(plugin, "source"))
		}
		for _, messageType := range contentOf(level, "message_types") {
			files = append(files, contentOf(messageType, "schemas")...)
		}
		for _, file := range files {
			if file != nil && paths[file.Value] != "" {
				file.SetString(paths[file.Value])
			}
		}
	}
	return encode(root)
}

func encode(root *yaml.Node) ([]byte, error) {
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	if err := encoder.Encode(root); err != nil {
		return nil, err
	}
	err := encoder.Close()
	return text.Bytes(), err
}

func contentOf(mapping *yaml.Node, key string) []*yaml.Node {
	if n := child(mapping, key); n != nil {
		return unaliased(n).Content
	}
	return nil
}

// expanded returns a copy of a valid node without aliases and merges, so that a change has an effect in one place only.
func (d *decoder) expanded(n *yaml.Node) *yaml.Node {
	if n = unaliased(n); n.Kind == yaml.MappingNode {
		pairs, _ := d.pairs(n, "")
		n = withPairs(n, pairs)
	}
	result := &yaml.Node{Kind: n.Kind, Tag: n.Tag, Value: n.Value, Style: n.Style &^ yaml.FlowStyle}
	if n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0 { // the encoder does not keep all white space of these
		result.Style = yaml.DoubleQuotedStyle
	}
	for _, inner := range n.Content {
		result.Content = append(result.Content, d.expanded(inner))
	}
	return result
}
