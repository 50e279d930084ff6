package turn

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"unsafe"
)

// entry is one entry of a stream as it came off the wire: its id, the name of its only field and that field's value. The
// three share the memory of the reply.
type entry struct {
	ID, Head string
	Body     []byte
}

// readEntries parses the XREADGROUP reply of one stream, in RESP2 or RESP3, without copying; go-redis's parser would cost ten
// allocations per entry. An entry that is not in Parley's format gives errRead. large holds the strings of at least largeText bytes,
// which are not in reply. refused is the server's error, if any.
func readEntries(reply []byte, large ...[]byte) (entries []entry, refused string, err error) {
	p := &wireReply{b: reply, large: large}
	switch kind, n := p.head(); {
	case kind == '-':
		return nil, string(reply[1 : len(reply)-2]), nil
	case kind == '_' || kind == '*' && n == -1:
		return nil, "", nil
	case kind == '*' && n == 1:
		p.want('*', 2)
	case kind == '%' && n == 1:
	default:
		return nil, "", errRead
	}
	p.text() // the stream's key
	entries, err = p.entries()
	return entries, "", err
}

// entries reads the rest of a reply, which must be a list of entries in Parley's form.
func (p *wireReply) entries() ([]entry, error) {
	kind, n := p.head()
	if kind != '*' || n < 0 || n > len(p.b) {
		return nil, errRead
	}
	entries := make([]entry, n)
	for i := range entries {
		p.want('*', 2)
		entries[i].ID = p.string()
		p.want('*', 2)
		entries[i].Head = p.string()
		entries[i].Body = p.text()
	}
	if p.bad || len(p.b)+len(p.large) != 0 {
		return nil, errRead
	}
	return entries, nil
}

// wireReply is the unparsed rest of a raw reply.
type wireReply struct {
	b     []byte
	large [][]byte
	bad   bool
}

// head reads a RESP header line: the value's type and its length in elements or bytes.
func (p *wireReply) head() (kind byte, n int) {
	i := bytes.IndexByte(p.b, '\r')
	if i < 1 || i+1 >= len(p.b) || p.b[i+1] != '\n' {
		p.bad, p.b = true, nil
		return 0, 0
	}
	kind = p.b[0]
	if i > 1 && kind != '-' {
		var err error
		if n, err = strconv.Atoi(unsafe.String(&p.b[1], i-1)); err != nil {
			p.bad = true
		}
	}
	p.b = p.b[i+2:]
	return kind, n
}

// want reads a line that must be of that kind and number.
func (p *wireReply) want(kind byte, n int) {
	if k, m := p.head(); k != kind || m != n {
		p.bad = true
	}
}

// text reads a string; it shares the memory of the reply.
func (p *wireReply) text() []byte {
	kind, n := p.head()
	from, apart := p.b, n >= largeText && len(p.large) > 0
	if apart {
		from = p.large[0]
	}
	if kind != '$' || n < 0 || n > len(from)-2 || from[n] != '\r' || from[n+1] != '\n' {
		p.bad, p.b = true, nil
		return nil
	}
	if apart {
		p.large = p.large[1:]
	} else {
		p.b = p.b[n+2:]
	}
	return from[:n:n]
}

// string is text as a string.
func (p *wireReply) string() string {
	t := p.text()
	return unsafe.String(unsafe.SliceData(t), len(t))
}

// errRead means that the reader did not get the messages that its script accounted for. resume releases them.
var errRead = fmt.Errorf("redisbroker: messages were read and not counted: %w", io.ErrUnexpectedEOF)
