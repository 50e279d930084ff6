package compute

import (
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"io"
	"math"

	"parley/sdk/abi"
)

const (
	compressorPrice   = 600_000
	decompressorPrice = 40_000
	compressPrice     = 100 // of a byte
	decompressPrice   = 20  // of a byte, read or written

	compressorBytes = 1 << 20

	unixOS = 3 // in a gzip header
)

var errCompressionFormat = failf(abi.ErrNotAvailable, "format must be gzip, deflate or deflate-raw")

func compress(c *call) ([]byte, error) {
	level, err := c.numberOr("level", flate.DefaultCompression, flate.DefaultCompression, flate.BestCompression)
	if err != nil {
		return nil, err
	}
	more, err := c.numberOr("more", 0, 0, 1)
	if err != nil {
		return nil, err
	}
	c.Pay(compressorPrice)
	c.Hold(compressorBytes)
	out := boundedOutput{grow: c.Grow, room: math.MaxInt64}
	var w interface {
		io.WriteCloser
		Flush() error
	}
	// The constructors fail only for a level out of range.
	switch c.text("format") {
	case "gzip":
		member, _ := gzip.NewWriterLevel(&out, int(level))
		member.OS, w = unixOS, member
	case "deflate":
		w, _ = zlib.NewWriterLevel(&out, int(level))
	case "deflate-raw":
		w, _ = flate.NewWriter(&out, int(level))
	default:
		return nil, errCompressionFormat
	}
	_, err = paidWriter{w, c.Pay, compressPrice}.Write(c.input)
	finish := w.Close
	if more == 1 {
		finish = w.Flush
	}
	err = errors.Join(err, finish())
	return out.result, err
}

// paidInput charges fuel as it is read, because a long input may have no output at all. As an io.ByteReader it keeps decompressors from
// reading ahead.
type paidInput struct {
	rest []byte
	paid int // bytes of rest
	pay  func(units int)
}

func (r *paidInput) Read(b []byte) (int, error) {
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	if r.paid == 0 {
		r.paid = min(len(r.rest), stepBytes)
		r.pay(r.paid * decompressPrice)
	}
	n := copy(b, r.rest[:r.paid])
	r.rest, r.paid = r.rest[n:], r.paid-n
	return n, nil
}

func (r *paidInput) ReadByte() (byte, error) {
	var b [1]byte
	_, err := r.Read(b[:])
	return b[0], err
}

// boundedOutput collects a result up to a limit.
type boundedOutput struct {
	result   []byte
	grow     func([]byte, int) []byte
	room     int64
	tooLarge error
}

func (o *boundedOutput) Write(b []byte) (int, error) {
	if o.room -= int64(len(b)); o.room < 0 {
		return 0, o.tooLarge
	}
	o.result = append(o.grow(o.result, len(b)), b...)
	return len(b), nil
}

// decompress ignores what follows the compressed data, as zlib does, except for further members of a gzip file.
func decompress(c *call) ([]byte, error) {
	limit, err := c.numberOr("max_length", math.MaxInt64, 0, math.MaxInt64)
	if err != nil {
		return nil, err
	}
	out := &boundedOutput{grow: c.Grow, room: int64(c.MaxResult), tooLarge: c.errTooLarge()}
	if limit < out.room {
		out.room, out.tooLarge = limit, failf(abi.ErrTooLarge, "the result is larger than the requested maximum of %d bytes", limit)
	}
	format, in, step := c.text("format"), &paidInput{rest: c.input, pay: c.Pay}, make([]byte, stepBytes)
	for more := true; more; more = format == "gzip" && len(in.rest) > 0 && in.rest[0] != 0 {
		c.Pay(decompressorPrice)
		r, err := newDecompressor(format, in)
		if err == nil {
			_, err = io.CopyBuffer(paidWriter{out, c.Pay, decompressPrice}, r, step)
		}
		switch _, explained := errors.AsType[*Error](err); {
		case explained:
			return nil, err
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil, failf(abi.ErrFormat, "the %s data ends too early", format)
		case err != nil:
			return nil, failf(abi.ErrFormat, "the data is not valid %s: %v", format, err)
		}
	}
	return out.result, nil
}

func newDecompressor(format string, in io.Reader) (io.Reader, error) {
	switch format {
	case "gzip":
		r, err := gzip.NewReader(in)
		if err == nil {
			r.Multistream(false)
		}
		return r, err
	case "deflate":
		return zlib.NewReader(in)
	case "deflate-raw":
		return flate.NewReader(in), nil
	}
	return nil, errCompressionFormat
}
