package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"parley/broker"
	"parley/internal/text/usertext"
)

// Limits on a config file, far above any real one. Without them, nested aliases could expand without bound.
const (
	MaxFileBytes = 4 << 20
	MaxDepth     = 32
	MaxValues    = 500_000 // separators in the file, and values with all aliases expanded
)

// MaxModuleBytes is the greatest size of a plugin's module.
const MaxModuleBytes = 128 << 20

// ReadFile reads at most limit bytes from a user-named file, which may be endless. The error omits the path.
func ReadFile(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, bare(err)
	}
	defer func() { _ = f.Close() }()
	var data bytes.Buffer
	if info, err := f.Stat(); err == nil { // only a hint: a pipe has no size
		data.Grow(int(min(info.Size(), int64(limit))) + bytes.MinRead)
	}
	if _, err := data.ReadFrom(io.LimitReader(f, int64(limit)+1)); err != nil {
		return nil, bare(err)
	}
	if data.Len() > limit {
		return nil, fmt.Errorf("it is larger than the limit of %d bytes; check the file name", limit)
	}
	return data.Bytes(), nil
}

// ReadText is ReadFile for text that an editor or a shell has saved.
func ReadText(path string, limit int) ([]byte, error) {
	data, err := ReadFile(path, limit)
	if err != nil {
		return nil, err
	}
	return usertext.Decode(data)
}

// bare strips the file name from err, since the caller adds it.
func bare(err error) error {
	if pe, ok := errors.AsType[*os.PathError](err); ok {
		return pe.Err
	}
	return err
}

// checkBytes rejects data that is not UTF-8.
func checkBytes(name string, data []byte) error {
	line := 1
	for rest := data; len(rest) > 0; {
		r, size := utf8.DecodeRune(rest)
		if r == utf8.RuneError && size == 1 {
			return refuse(name, line, "the byte 0x%02x is not valid UTF-8; save the file as UTF-8", rest[0])
		}
		if r == '\n' {
			line++
		}
		rest = rest[size:]
	}
	return nil
}

// checkText rejects data that would take too much memory to parse, estimated by counting the separators between values.
func checkText(name string, data []byte, maxMarks int) error {
	marks := 0
	for _, c := range data {
		switch c {
		case '\n', ',', ':', '[', ']', '{', '}', '-', '?', '&', '*', '!':
			marks++
		}
	}
	if marks > maxMarks {
		return broker.ErrInvalid.With("%s: the file has more than %d lines, commas and brackets; split it into several files", name, maxMarks)
	}
	return nil
}

// deep is the error text for excessive nesting.
const deep = "nested more than %d deep; no key needs that depth"

// extent counts the values of a document with every alias expanded.
type extent struct {
	name string
	size map[*yaml.Node]int // of each anchor; -1 while it is being counted
}

// checkExtent rejects a document that nests deeper than MaxDepth, or whose aliases lead to more values than MaxValues
// or to themselves.
func checkExtent(name string, root *yaml.Node) error {
	e := extent{name: name, size: map[*yaml.Node]int{}}
	total, err := e.count(root, 0)
	if err == nil && total > MaxValues {
		return broker.ErrInvalid.With("%s: with its aliases (*name) expanded, the file has more than %d values; use fewer nested aliases", name, MaxValues)
	}
	return err
}

// count returns at most MaxValues+1.
func (e *extent) count(n *yaml.Node, depth int) (int, error) {
	if depth > MaxDepth {
		return 0, refuse(e.name, n.Line, deep, MaxDepth)
	}
	n = unaliased(n)
	switch known := e.size[n]; {
	case known < 0:
		return 0, refuse(e.name, n.Line, "the alias *%s refers to itself; write the value out", n.Anchor)
	case known > 0:
		return known, nil
	}
	if n.Anchor != "" {
		e.size[n] = -1
	}
	total := 1
	for _, c := range n.Content {
		more, err := e.count(c, depth+1)
		if err != nil {
			return 0, err
		}
		total = min(total+more, MaxValues+1)
	}
	if n.Anchor != "" {
		e.size[n] = total
	}
	return total, nil
}
