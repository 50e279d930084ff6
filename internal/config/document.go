package config

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"go.yaml.in/yaml/v3"

	"parley/broker"
)

// Document is a parsed YAML file, used to find the line numbers for errors.
type Document struct {
	name string     // of the file, for error messages
	root *yaml.Node // nil if the file has only comments
}

// Decode reads data into the struct that to points to, as strictly as the configuration file: the tag yaml of each
// field is its key, and any other key is an error. name prefixes errors, which are ErrInvalid.
func Decode(name string, data []byte, to any) (Document, error) {
	d, err := read(name, data, MaxValues)
	if err != nil {
		return d, err
	}
	return d, (&decoder{name: name}).document(d.root, to)
}

// read parses data. Nothing is decoded yet.
func read(name string, data []byte, maxMarks int) (d Document, err error) {
	// A panic in the third-party parser becomes an error instead of a crash.
	defer func() {
		if r := recover(); r != nil {
			err = broker.ErrInvalid.With("%s: the file is not YAML (%v)", name, r)
		}
	}()
	d.name = name
	if err := checkBytes(name, data); err != nil {
		return d, err
	}
	if err := checkText(name, data, maxMarks); err != nil {
		return d, err
	}
	d.root, err = parseDocument(name, data)
	return d, err
}

// document decodes root into to. An empty document changes nothing.
func (d *decoder) document(root *yaml.Node, to any) error {
	if root == nil {
		return nil
	}
	return d.value(root, reflect.ValueOf(to).Elem(), "the file")
}

// Refuse adds to err the file name and the line of the value at path (keys and indexes). A broker error about an
// invalid value keeps its identity, as does an error unrelated to the file, such as a cancelled context. Any other
// becomes ErrInvalid.
func (d Document) Refuse(err error, path ...any) error {
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	line := d.Line(path...)
	if e, ok := errors.AsType[*broker.Error](err); ok && e.Exit == broker.ExitUsage {
		c := *e
		c.Text = fmt.Sprintf("%s:%d: %s", d.name, line, e.Text)
		return &c
	}
	return refuse(d.name, line, "%v", err)
}

// node returns the value that path leads to, or nil.
func (d Document) node(path []any) *yaml.Node {
	n := d.root
	for i := 0; n != nil && i < len(path); i++ {
		n = child(n, path[i])
	}
	return n
}

// Line returns the line of the value that path leads to (keys and indexes), or of the
// deepest part of it that is there; 1 in a document without values.
func (d Document) Line(path ...any) int {
	if d.root == nil {
		return 1
	}
	n := d.root
	for _, step := range path {
		next := child(n, step)
		if next == nil {
			break
		}
		n = next
	}
	return n.Line
}
