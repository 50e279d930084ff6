package wellformed

import (
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"strings"
)

// MaxAttributes is how many attributes an element may have, namespace declarations included.
const MaxAttributes = 256

// MaxNamespace is how many bytes the name of a namespace may have, since it is compared for every name with its prefix.
const MaxNamespace = 4 << 10

// mark is the UTF-8 byte order mark.
const mark = "\uFEFF"

const formatXML = "XML"

// XML returns nil for a body that is one well-formed XML document within the bounds, else an *Error. An empty body is
// not a document.
func XML(body []byte) error {
	_, err := XMLParts(body)
	return err
}

// XMLParts is XML, and says how many elements and attributes the document has.
func XMLParts(body []byte) (int, error) {
	if len(body) == 0 {
		return 0, errorAt(formatXML, body, 0, "the body is empty")
	}
	if i := badUTF8(body); i >= 0 {
		return 0, errorAt(formatXML, body, i, "byte 0x%02X is not UTF-8: convert the document to UTF-8, and declare that", body[i])
	}
	if err := xmlCharacters(body); err != nil {
		return 0, err
	}
	d := newDocument(body)
	for {
		done, err := d.token()
		if done || err != nil {
			return d.parts, err
		}
	}
}

// document is the state of one check.
type document struct {
	body    []byte
	skip    int // length of the byte order mark
	decoder *xml.Decoder
	open    []element
	scope   map[string]string // namespace of each prefix in scope; "" is the default one
	root    bool              // the root element has begun
	parts   int               // elements and attributes so far
	start   int               // offset of the current token
	end     int               // offset after it
}

func newDocument(body []byte) *document {
	d := &document{body: body, scope: make(map[string]string)}
	if bytes.HasPrefix(body, []byte(mark)) {
		d.skip = len(mark)
	}
	d.decoder = xml.NewDecoder(bytes.NewReader(body[d.skip:]))
	d.decoder.CharsetReader = func(charset string, _ io.Reader) (io.Reader, error) {
		return nil, d.fail(d.start, "the declared encoding %q is not supported: convert the document to UTF-8, and declare that", charset)
	}
	return d
}

func (d *document) fail(offset int, reason string, args ...any) *Error {
	return errorAt(formatXML, d.body, offset, reason, args...)
}

// raw returns the bytes of the current token.
func (d *document) raw() []byte { return d.body[d.start:d.end] }

// token checks one token; done is true after the last.
func (d *document) token() (done bool, err error) {
	d.start = d.skip + int(d.decoder.InputOffset())
	if d.isDirective() {
		return false, d.fail(d.start, "a document type declaration or other <! markup is not allowed: entities are never expanded")
	}
	token, err := d.decoder.RawToken()
	d.end = d.skip + int(d.decoder.InputOffset())
	if errors.Is(err, io.EOF) {
		return true, d.finish()
	}
	if err != nil {
		return false, d.decoderError(err)
	}
	switch t := token.(type) {
	case xml.StartElement:
		return false, d.startElement(t)
	case xml.EndElement:
		return false, d.endElement(t)
	case xml.CharData:
		return false, d.text()
	case xml.ProcInst:
		return false, d.instruction(t)
	}
	return false, nil
}

// isDirective reports whether a document type declaration or the like begins here. It is rejected before the decoder
// reads it.
func (d *document) isDirective() bool {
	rest := d.body[d.start:]
	return bytes.HasPrefix(rest, []byte("<!")) && !bytes.HasPrefix(rest, []byte("<!-")) && !bytes.HasPrefix(rest, []byte("<!["))
}

// decoderError keeps our own error, and gives the decoder's the position it stopped at.
func (d *document) decoderError(err error) error {
	if own, ok := errors.AsType[*Error](err); ok {
		return own
	}
	if syntax, ok := errors.AsType[*xml.SyntaxError](err); ok {
		return d.fail(d.end, "%s", syntax.Msg)
	}
	return d.fail(d.end, "%s", strings.TrimPrefix(err.Error(), "xml: "))
}

// finish checks the end of the document.
func (d *document) finish() error {
	switch {
	case len(d.open) > 0:
		return d.fail(len(d.body), "element <%s> is not closed", d.open[len(d.open)-1].name)
	case !d.root:
		return d.fail(len(d.body), "there is no root element")
	}
	return nil
}

// text checks character data, CDATA sections included.
func (d *document) text() error {
	section := bytes.HasPrefix(d.raw(), []byte("<![CDATA["))
	if len(d.open) == 0 && (section || len(bytes.Trim(d.raw(), " \t\r\n")) > 0) {
		return d.fail(d.start, "text outside the root element")
	}
	if section {
		return nil
	}
	return d.references()
}

// references rejects references to invalid characters, which the decoder silently turns into U+FFFD.
func (d *document) references() error {
	raw := d.raw()
	for i := 0; ; {
		next := bytes.Index(raw[i:], []byte("&#"))
		if next < 0 {
			return nil
		}
		i += next
		end := bytes.IndexByte(raw[i:], ';')
		if end < 0 {
			return nil // the decoder has checked that
		}
		if reference := string(raw[i+2 : i+end]); !isReference(reference) {
			return d.fail(d.start+i, "&#%s; is not a character of XML", reference)
		}
		i += end
	}
}

// instruction checks an XML declaration or a processing instruction.
func (d *document) instruction(p xml.ProcInst) error {
	if strings.Contains(p.Target, ":") {
		return d.fail(d.start, "the name %q of a processing instruction may not have a colon", p.Target)
	}
	rest := d.raw()[len("<?")+len(p.Target):]
	if !bytes.HasPrefix(rest, []byte("?>")) && (len(rest) == 0 || !isSpace(rest[0])) {
		return d.fail(d.start, "white space must follow <?%s", p.Target)
	}
	if !strings.EqualFold(p.Target, "xml") {
		return nil
	}
	if p.Target != "xml" || d.start != d.skip {
		return d.fail(d.start, "an XML declaration is allowed only at the very start")
	}
	if !declaration.Match(d.raw()) {
		return d.fail(d.start, "the XML declaration is not version=\"1.0\", then encoding and standalone if any")
	}
	return nil
}
