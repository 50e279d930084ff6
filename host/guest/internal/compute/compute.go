// Package compute implements the operations of compute_run (docs/reference/abi.md): cryptography, compression, time zones and text.
//
// The caller is a guest, so every operation charges fuel before it works, in steps that are short whatever the parameters are.
package compute

import (
	"fmt"
	"io"
	"strconv"

	"parley/internal/text/limittext"
	"parley/sdk/abi"
)

// Caller is the guest that an operation works for.
type Caller struct {
	Pay       func(units int) // panics when the guest must stop
	Random    io.Reader       // may panic too
	MaxResult int             // in bytes

	// These wait for memory, and may panic.
	Grow func(result []byte, n int) []byte // like slices.Grow, for the one result of an operation
	Hold func(total int)                   // for what a library is about to allocate
}

// Error says why an operation has no result. Its text never quotes a key or the input.
type Error struct {
	Code abi.Errno
	Text string
}

// Error implements error.
func (e *Error) Error() string { return e.Text }

func failf(code abi.Errno, format string, args ...any) error {
	return &Error{code, fmt.Sprintf(format, args...)}
}

const (
	callPrice = 2_000    // work units; one is about half a nanosecond
	stepBytes = 16 << 10 // of input or output, between two payments
)

type operation struct {
	run    func(*call) ([]byte, error)
	params []string
}

var operations = map[string]operation{
	"digest":       {digest, []string{"hash"}},
	"hmac":         {authenticate, []string{"hash", "key"}},
	"hkdf":         {deriveHKDF, []string{"hash", "salt", "info", "length"}},
	"pbkdf2":       {derivePBKDF2, []string{"hash", "salt", "iterations", "length"}},
	"encrypt":      {encrypt, []string{"cipher", "key", "iv", "additional_data", "tag_length"}},
	"decrypt":      {decrypt, []string{"cipher", "key", "iv", "additional_data", "tag_length"}},
	"sign":         {sign, []string{"scheme", "hash", "key", "salt_length"}},
	"verify":       {verify, []string{"scheme", "hash", "key", "salt_length", "signature"}},
	"generate_key": {generateKey, []string{"curve", "bits"}},
	"convert_key":  {convertKey, []string{"from", "to", "curve"}},
	"crc32":        {checksum, []string{"initial"}},
	"compress":     {compress, []string{"format", "level", "more"}},
	"decompress":   {decompress, []string{"format", "max_length"}},
	"inflate":      {inflate, []string{"format", "state"}},
	"time_zone":    {zoneOffset, []string{"at"}},
	"idna":         {domainToASCII, nil},
	"charset":      {encodingName, []string{"encoding"}},
	"decode_text":  {decodeText, []string{"encoding", "partial"}},
	"collate":      {compareTexts, []string{"language", "level", "other"}},
}

// call is one run of an operation. Its parameters and input are the guest's memory, and must not be changed or kept.
type call struct {
	Caller
	params map[string][]byte
	input  []byte
}

// Run returns the result of an operation, or an *Error. params is a property list.
func Run(caller Caller, name string, params, input []byte) ([]byte, error) {
	caller.Pay(callPrice)
	op, ok := operations[name]
	if !ok {
		return nil, failf(abi.ErrNotAvailable, "this version has no operation %.40q: see parley docs abi, or update Parley", name)
	}
	c := &call{Caller: caller, params: map[string][]byte{}, input: input}
	if err := c.parseParams(params, op.params); err != nil {
		return nil, err
	}
	return op.run(c)
}

func (c *call) parseParams(list []byte, known []string) (err error) {
	wellFormed := abi.ParseProperties(list, func(name, value []byte) {
		c.Pay(100)
		for _, key := range known {
			if key == string(name) {
				c.params[key] = value
				return
			}
		}
		if err == nil {
			err = failf(abi.ErrNotAvailable, "the operation has no parameter %.40q, only %q", name, known)
		}
	})
	if !wellFormed {
		return failf(abi.ErrInvalid, "the parameters are not a property list")
	}
	return err
}

// text returns a short parameter, such as the name of an algorithm.
func (c *call) text(name string) string {
	const longest = 40
	return string(c.params[name][:min(len(c.params[name]), longest)])
}

// number returns a parameter that is required.
func (c *call) number(name string, least, most int64) (int64, error) {
	n, err := strconv.ParseInt(c.text(name), 10, 64)
	if err != nil || n < least || n > most {
		return 0, failf(abi.ErrInvalid, "%s must be an integer from %d to %d", name, least, most)
	}
	return n, nil
}

// numberOr returns a parameter that has a default.
func (c *call) numberOr(name string, fallback, least, most int64) (int64, error) {
	if _, given := c.params[name]; !given {
		return fallback, nil
	}
	return c.number(name, least, most)
}

func (c *call) errTooLarge() error {
	return failf(abi.ErrTooLarge, "the result is larger than limits.memory, which is %d bytes: %s", c.MaxResult, limittext.RaiseSize("memory", c.MaxResult))
}

// paidWriter charges fuel for each step before it writes it.
type paidWriter struct {
	to    io.Writer
	pay   func(units int)
	price int // of a byte
}

func (w paidWriter) Write(b []byte) (int, error) {
	for at := 0; at < len(b); at += stepBytes {
		step := b[at:min(at+stepBytes, len(b))]
		w.pay(len(step) * w.price)
		if n, err := w.to.Write(step); err != nil {
			return at + n, err
		}
	}
	return len(b), nil
}
