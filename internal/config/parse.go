package config

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"parley/broker"
)

// Load reads and checks the file at path. Its error is an ErrInvalid that names
// the file, and the line where there is one.
func Load(path string) (*File, error) { return Environment("").Load(path) }

// Load is the function Load with the overrides of e, which the file must have.
func (e Environment) Load(path string) (*File, error) {
	data, err := ReadText(path, MaxFileBytes)
	if err != nil {
		return nil, broker.ErrInvalid.With("%s: the configuration file cannot be read: %v", path, err)
	}
	return e.Parse(path, data)
}

// Parse reads and checks data. name prefixes errors, and its folder is where relative paths start.
func Parse(name string, data []byte) (*File, error) { return Environment("").Parse(name, data) }

// Parse is the function Parse with the overrides of e, which the file must have.
func (e Environment) Parse(name string, data []byte) (*File, error) {
	d, err := read(name, data, MaxValues)
	if err != nil {
		return nil, err
	}
	f := &File{Document: d, Environment: string(e), dir: filepath.Dir(name)}
	if err := f.decode(); err != nil {
		return nil, err
	}
	if f.Host.Cache != "" {
		f.Host.Cache = f.Path(f.Host.Cache)
	}
	if err := f.check(); err != nil {
		return nil, err
	}
	return f, nil
}

// decode fills f from its document.
func (f *File) decode() error {
	f.whole = f.root
	if err := f.selectEnvironment(); err != nil {
		return err
	}
	if f.root != nil {
		if err := typeTwice(f.name, f.root); err != nil {
			return err
		}
	}
	d := &decoder{name: f.name}
	err := d.document(f.root, f)
	if err := cmp.Or(err, d.blank); err != nil {
		return err
	}
	return f.mergePlans(d)
}

// RegistryScheme begins the source of a plugin that is in a registry.
const RegistryScheme = "oci://"

// Path resolves p relative to the config file's folder, as for source: and schemas:. A registry reference is returned
// unchanged.
func (f *File) Path(p string) string {
	if filepath.IsAbs(p) || strings.HasPrefix(p, RegistryScheme) {
		return p
	}
	return filepath.Join(f.dir, p)
}

// refuse returns an error prefixed with file and line, in the form that editors can jump to.
func refuse(name string, line int, format string, args ...any) error {
	return broker.ErrInvalid.With("%s:%d: %s", name, line, fmt.Sprintf(format, args...))
}

// document is the top of the only document in data, nil when there is none.
func document(name string, data []byte) (*yaml.Node, error) {
	read := yaml.NewDecoder(bytes.NewReader(data))
	var doc, second yaml.Node
	err := read.Decode(&doc)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	if err == nil {
		if err = read.Decode(&second); err == nil && len(second.Content) > 0 && second.Content[0].Tag != "!!null" {
			return nil, refuse(name, second.Content[0].Line, "a second document is not supported; put each in its own file")
		}
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, located(name, data, err)
	}
	root := doc.Content[0]
	return root, checkExtent(name, root)
}

// typeTwice finds a contract that lists a message type twice (CT-2).
func typeTwice(name string, root *yaml.Node) error {
	contracts := child(root, "contracts")
	if contracts == nil || contracts.Kind != yaml.SequenceNode {
		return nil
	}
	for _, contract := range contracts.Content {
		messages := child(contract, "messages")
		if messages == nil || messages.Kind != yaml.MappingNode {
			continue
		}
		seen := map[string]bool{}
		for i := 0; i < len(messages.Content); i += 2 {
			key := messages.Content[i]
			if seen[key.Value] && key.Tag != "!!merge" {
				twice := *broker.ErrContractDuplicate
				twice.Text = fmt.Sprintf("%s:%d: %s: %q", name, key.Line, twice.Text, key.Value)
				return &twice
			}
			seen[key.Value] = true
		}
	}
	return nil
}

// child is the value of a key or at an index of n, nil when there is none. It finds merged keys (<<) too.
func child(n *yaml.Node, step any) *yaml.Node {
	n = unaliased(n)
	switch step := step.(type) {
	case string:
		var merged []*yaml.Node
		for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
			switch key, value := n.Content[i], n.Content[i+1]; {
			case key.Tag == "!!merge" && unaliased(value).Kind == yaml.SequenceNode:
				merged = append(merged, unaliased(value).Content...)
			case key.Tag == "!!merge":
				merged = append(merged, value)
			case key.Value == step:
				return value
			}
		}
		for _, mapping := range merged {
			if value := child(mapping, step); value != nil {
				return value
			}
		}
	case int:
		if n.Kind == yaml.SequenceNode && step < len(n.Content) {
			return n.Content[step]
		}
	}
	return nil
}
