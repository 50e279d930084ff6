package compute

import (
	"bytes"
	"encoding"
	"encoding/binary"
	"errors"
	"hash"
	"hash/adler32"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/flate"

	"parley/sdk/abi"
)

const (
	windowBytes = 32 << 10
	pieceBytes  = 1 << 20 // of output, after which a call returns
	blockPrice  = 4_000   // each block's end copies the window
)

// The phases of an inflation.
const (
	atHeader = iota
	inBlocks
	atTrailer
	afterMember
	afterEnd
)

// The first byte of inflate's result.
const (
	needsInput = iota
	hasMoreOutput
	isComplete
)

// progress is the fixed part of the state that the guest keeps between two calls. The checksum's state and the window follow it.
type progress struct {
	Phase    uint8
	Bit      uint8  // of the input's first byte, at which the current block begins
	Returned uint32 // bytes of that block's output
	Size     uint32 // of the member's output, modulo 2^32
}

type resumableHash interface {
	hash.Hash32
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
}

// inflation decompresses data in pieces. It can resume only at the start of a block, so it reads an unfinished block again.
type inflation struct {
	*call
	progress
	format string
	sum    resumableHash
	window []byte
	rest   []byte
	output []byte
}

// inflate returns a status, the bytes of input that it has used, the length of the new state, that state, and the output.
func inflate(c *call) ([]byte, error) {
	f := &inflation{call: c, format: c.text("format"), rest: c.input, sum: crc32.NewIEEE().(resumableHash)}
	if f.format == "deflate" {
		f.sum = adler32.New().(resumableHash)
	}
	if err := f.restore(c.params["state"]); err != nil {
		return nil, err
	}
	status, err := f.run()
	if _, explained := errors.AsType[*Error](err); explained {
		return nil, err
	} else if err != nil {
		return nil, failf(abi.ErrFormat, "the data is not valid %s: %v", f.format, err)
	}
	fixed, _ := binary.Append(nil, binary.BigEndian, f.progress)
	sum, _ := f.sum.MarshalBinary()
	head := binary.BigEndian.AppendUint32([]byte{status}, uint32(len(c.input)-len(f.rest)))
	head = binary.BigEndian.AppendUint32(head, uint32(len(fixed)+len(sum)+len(f.window)))
	head = slices.Concat(head, fixed, sum, f.window)
	return slices.Insert(c.Grow(f.output, len(head)), 0, head...), nil
}

func (f *inflation) restore(state []byte) error {
	if len(state) == 0 {
		return nil
	}
	blank, _ := f.sum.MarshalBinary()
	at, err := binary.Decode(state, binary.BigEndian, &f.progress)
	windowLength := len(state) - at - len(blank)
	isInRange := f.Phase <= afterEnd && f.Bit < 8 && windowLength >= 0 && windowLength <= windowBytes
	if err != nil || !isInRange || f.sum.UnmarshalBinary(state[at:at+len(blank)]) != nil {
		return failf(abi.ErrInvalid, "state must be empty, or from the last result for this format")
	}
	f.window = bytes.Clone(state[at+len(blank):])
	return nil
}

func (f *inflation) run() (status byte, err error) {
	for err == nil {
		switch {
		case f.Phase == afterEnd, f.Phase == afterMember && len(f.rest) == 0:
			f.rest = nil
			return isComplete, nil
		case len(f.output) >= pieceBytes:
			return hasMoreOutput, nil
		case f.Phase == afterMember && (f.format != "gzip" || f.rest[0] == 0): // as in decompress
			f.Phase = afterEnd
		case f.Phase == inBlocks:
			err = f.readBlocks()
		case f.Phase == atTrailer:
			err = f.readTrailer()
		default:
			err = f.readHeader()
		}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return needsInput, nil
	}
	return 0, err
}

func (f *inflation) readHeader() error {
	f.Pay(decompressorPrice)
	in := &paidInput{rest: f.rest, pay: f.Pay}
	if _, err := newDecompressor(f.format, in); err != nil {
		return err
	}
	f.sum.Reset()
	f.progress, f.rest, f.window = progress{Phase: inBlocks}, in.rest, nil
	return nil
}

func (f *inflation) readBlocks() error {
	f.Pay(decompressorPrice)
	all, in := f.rest, &paidInput{rest: f.rest, pay: f.Pay}
	step := make([]byte, windowBytes) // a read then takes all that has been decoded
	var decoded, blockStart, overcount int64
	returned := int64(f.Returned)
	atEndOfBlock := func(end flate.InflateCheckpoint) {
		f.Pay(blockPrice)
		// The library counts the bytes twice that it had read ahead of a stored block. After one, it has read nothing ahead.
		if f.isAtStoredBlock() {
			overcount = end.CompressedOffset - int64(len(all)-len(in.rest))
		}
		f.rest, f.Bit = all[end.CompressedOffset-overcount:], end.BitOffset
		f.window, blockStart = append(f.window[:0], end.Window...), end.UncompressedOffset
		if end.Final {
			f.Phase = atTrailer
		}
	}
	start := flate.InflateCheckpoint{BitOffset: f.Bit, Window: f.window}
	r := flate.NewReaderOpts(in, flate.WithResumeFrom(start), flate.WithEobCallback(atEndOfBlock), flate.WithPartialBlock())
	// Pieces grow with a long block, so that reading it again takes linear time. A guest holds a few copies of one.
	most := min(max(pieceBytes, int(f.Returned/2)), max(pieceBytes, f.MaxResult/16))
	var err error
	for err == nil && len(f.output) < most {
		var n int
		n, err = r.Read(step)
		f.Pay(n * decompressPrice)
		decoded += int64(n)
		fresh := step[n-int(max(decoded-returned, 0)) : n]
		returned = max(returned, decoded)
		f.output = append(f.Grow(f.output, len(fresh)), fresh...)
		f.Size += uint32(len(fresh))
		_, _ = f.sum.Write(fresh)
	}
	f.Returned = uint32(returned - blockStart)
	if f.Phase == atTrailer {
		return nil
	}
	return err
}

// isAtStoredBlock reads the block's type, which is in the two bits after its first.
func (f *inflation) isAtStoredBlock() bool {
	return len(f.rest) >= 2 && binary.LittleEndian.Uint16(f.rest)>>(f.Bit+1)&3 == 0
}

func (f *inflation) readTrailer() error {
	var want []byte
	switch f.format {
	case "gzip":
		want = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, f.sum.Sum32()), f.Size)
	case "deflate":
		want = f.sum.Sum(nil)
	}
	padding := int(min(f.Bit, 1)) // the rest of the last block's last byte
	if len(f.rest) < padding+len(want) {
		return io.ErrUnexpectedEOF
	}
	if !bytes.HasPrefix(f.rest[padding:], want) {
		return errors.New("invalid checksum")
	}
	f.progress, f.rest, f.window = progress{Phase: afterMember}, f.rest[padding+len(want):], nil
	return nil
}
