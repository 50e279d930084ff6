package compute

import (
	"bytes"
	"encoding/binary"
	"errors"
	"unicode/utf8"

	"golang.org/x/net/idna"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"

	"parley/sdk/abi"
)

const (
	decodePrice    = 30   // of an input byte
	domainPrice    = 2000 // of a byte; Punycode takes quadratic time
	maxDomainBytes = 2048
)

// urlDomains has the options with which the URL standard applies UTS #46.
var urlDomains = idna.New(idna.MapForLookup(), idna.BidiRule(), idna.CheckHyphens(false), idna.StrictDomainName(false))

func domainToASCII(c *call) ([]byte, error) {
	if len(c.input) > maxDomainBytes {
		return nil, failf(abi.ErrTooLarge, "a domain has at most %d bytes", maxDomainBytes)
	}
	c.Pay(len(c.input) * domainPrice)
	domain, err := urlDomains.ToASCII(string(c.input))
	if err != nil {
		return nil, failf(abi.ErrFormat, "the domain is not valid under UTS #46")
	}
	return []byte(domain), nil
}

var errEncoding = failf(abi.ErrInvalid, "the encoding is unknown: use a label of the Encoding standard, such as windows-1252")

func encodingName(c *call) ([]byte, error) {
	encoding, err := htmlindex.Get(c.text("encoding"))
	if err != nil {
		return nil, errEncoding
	}
	name, err := htmlindex.Name(encoding)
	if err != nil {
		return nil, errEncoding
	}
	return []byte(name), nil
}

// decodeText returns the number of bytes that it decoded, followed by their text.
func decodeText(c *call) ([]byte, error) {
	encoding, err := htmlindex.Get(c.text("encoding"))
	if err != nil {
		return nil, errEncoding
	}
	_, partial := c.params["partial"]
	_, singleByte := encoding.(*charmap.Charmap)
	decoder := encoding.NewDecoder()
	result, text := make([]byte, 4), make([]byte, utf8.UTFMax*min(stepBytes, len(c.input)+1))
	decoded := 0
	for last := false; !last; {
		step := c.input[decoded:min(decoded+stepBytes, len(c.input))]
		last = decoded+len(step) == len(c.input)
		c.Pay(len(step) * decodePrice)
		written, read, err := decoder.Transform(text, step, last && !partial)
		if err != nil && !errors.Is(err, transform.ErrShortSrc) {
			return nil, failf(abi.ErrFormat, "the text cannot be decoded")
		}
		result = c.Grow(result, written)
		if singleByte {
			result = appendWithControls(result, text[:written], step)
		} else {
			result = append(result, text[:written]...)
		}
		if decoded += read; len(result) > c.MaxResult {
			return nil, c.errTooLarge()
		}
	}
	binary.BigEndian.PutUint32(result, uint32(decoded))
	return result, nil
}

// appendWithControls appends the text of a single-byte encoding. The Encoding standard maps unassigned bytes from 0x80 to
// 0x9F to the control characters of those numbers, where x/text replaces them.
func appendWithControls(result, text, source []byte) []byte {
	for i, r := range bytes.Runes(text) {
		if r == utf8.RuneError && source[i] <= 0x9f {
			r = rune(source[i])
		}
		result = utf8.AppendRune(result, r)
	}
	return result
}
