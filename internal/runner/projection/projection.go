// Package projection reduces a JSON document to selected members.
//
// It is pure: bytes in, bytes out. A guest decodes JSON several times slower than its host, so the host reads the whole document and leaves
// the guest the few members that it names. Documents and specs may be untrusted: time is linear in both, and nesting is bounded.
package projection

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"io"
	"sync"
)

// Errors of Append.
var (
	ErrFormat  = errors.New("the document is no JSON")
	ErrTooDeep = errors.New("the document is nested deeper than 10,000 levels")
)

// Projection says which members of a document are wanted. Parse makes one; it never changes, so goroutines may share it.
type Projection struct {
	top *object // nil: the whole document
}

// Append appends the members of document that p selects to dst. White space is dropped, except inside values that are kept whole. The output
// is never longer than the document.
//
// It accepts what json.Valid accepts. On an error it returns dst unchanged, although its spare capacity may have been overwritten.
func (p *Projection) Append(dst, document []byte) ([]byte, error) {
	out, err := p.read(dst, document)
	if err != nil {
		return dst, refusal(err)
	}
	return out, nil
}

// refusal converts an error of read to this package's error.
func refusal(err error) error {
	var syntax *jsontext.SyntacticError
	if errors.As(err, &syntax) && syntax.Err.Error() == "exceeded max depth" { // the library exports no error for it
		return ErrTooDeep
	}
	return ErrFormat
}

// errMore is read's error for data after the document.
var errMore = errors.New("more than white space")

// read is Append with the errors of the library, io.EOF for an empty document.
func (p *Projection) read(dst, document []byte) ([]byte, error) {
	r := readers.Get().(*reader)
	defer readers.Put(r)
	r.reset(document)
	dst, err := r.value(dst, p.top)
	if err != nil {
		return dst, err
	}
	if _, err := r.decoder.ReadToken(); err != io.EOF {
		return dst, errMore // reject any trailing data, which the library would parse as a second document
	}
	return dst, nil
}

// reader reads one document at a time.
type reader struct {
	decoder jsontext.Decoder
	source  bytes.Buffer // what decoder reads from, without a copy
	name    []byte       // unquoted
	folded  []byte       // name, folded
}

var readers = sync.Pool{New: func() any { return new(reader) }}

// options make the library accept what encoding/json accepts.
var options = []jsontext.Options{jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)}

func (r *reader) reset(document []byte) {
	r.source = *bytes.NewBuffer(document)
	r.decoder.Reset(&r.source, options...)
}

// value appends the parts of the next value that o selects, or all of it if o is nil.
func (r *reader) value(dst []byte, o *object) ([]byte, error) {
	if o != nil {
		switch r.decoder.PeekKind() {
		case jsontext.KindBeginObject:
			return r.members(dst, o)
		case jsontext.KindBeginArray:
			return r.elements(dst, o)
		}
	}
	v, err := r.decoder.ReadValue()
	return append(dst, v...), err
}

// elements appends the next value, an array, applying o to each element. It handles nested arrays in one loop, since recursion on a document of
// only brackets would need megabytes of stack.
func (r *reader) elements(dst []byte, o *object) ([]byte, error) {
	for depth := 0; ; {
		kind := r.decoder.PeekKind()
		if depth > 0 && kind != jsontext.KindEndArray && dst[len(dst)-1] != '[' { // no value ends with [
			dst = append(dst, ',')
		}
		var err error
		switch kind {
		case jsontext.KindBeginArray:
			_, err = r.decoder.ReadToken()
			dst = append(dst, '[')
			depth++
		case jsontext.KindEndArray:
			_, err = r.decoder.ReadToken()
			dst = append(dst, ']')
			depth--
		default:
			dst, err = r.value(dst, o)
		}
		if err != nil || depth == 0 {
			return dst, err
		}
	}
}

// members appends the next value, an object, with those of its members that o names.
func (r *reader) members(dst []byte, o *object) ([]byte, error) {
	if _, err := r.decoder.ReadToken(); err != nil {
		return dst, err
	}
	dst = append(dst, '{')
	for r.decoder.PeekKind() != jsontext.KindEndObject {
		name, err := r.decoder.ReadValue()
		if err != nil {
			return dst, err
		}
		m := r.find(o, name)
		if m == nil {
			if _, err := r.decoder.ReadValue(); err != nil { // faster than SkipValue, which looks at each token
				return dst, err
			}
			continue
		}
		if dst[len(dst)-1] != '{' { // no value ends with {
			dst = append(dst, ',')
		}
		dst = append(append(dst, name...), ':')
		if dst, err = r.value(dst, m.value); err != nil {
			return dst, err
		}
	}
	_, err := r.decoder.ReadToken()
	return append(dst, '}'), err
}

// find returns the member of o that matches a raw name, with its quotes and escapes, or nil.
func (r *reader) find(o *object, quoted []byte) *member {
	if !o.begins[quoted[1]] || len(quoted) > o.longest {
		return o.rest
	}
	r.name = unquoted(r.name[:0], quoted)
	r.folded = appendFolded(r.folded[:0], r.name)
	if m := o.members[string(r.folded)]; m != nil {
		return m
	}
	return o.rest
}

// unquoted appends the decoded content of a JSON string. The library reports invalid Unicode as an error, but still replaces it as
// encoding/json does.
func unquoted(dst, quoted []byte) []byte {
	dst, _ = jsontext.AppendUnquote(dst, quoted)
	return dst
}
