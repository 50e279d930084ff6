package record

import (
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"

	"parley/broker"
	"parley/internal/model"
)

// compressedMark is the header property of a compressed body; its value is the original size. Senders cannot write it, because a comma in
// a property name is always escaped. size_of in scripts/lib/entry.lua reads it too.
const compressedMark = "parley.size,zstd"

const (
	// MinCompressed is the size of the smallest body worth compressing. From this size on, a frame also states its content size.
	MinCompressed = 256
	// compressWindow bounds an encoder's memory. It exceeds the default max_message_size.
	compressWindow = 1 << 20
	// maxCoders bounds the memory of all encoders on a machine with many cores.
	maxCoders = 8
	// maxSizeDigits covers model.GreatestMessageSize.
	maxSizeDigits = 9
	// maxExpansion is the best ratio that a frame can have: a run-length block takes 4 bytes for 128 KiB.
	maxExpansion = 128 << 10 / 4
)

var encoder = sync.OnceValue(func() *zstd.Encoder {
	e, err := zstd.NewWriter(nil, zstd.WithWindowSize(compressWindow), zstd.WithLowerEncoderMem(true), zstd.WithEncoderCRC(true),
		zstd.WithEncoderConcurrency(min(runtime.GOMAXPROCS(0), maxCoders)))
	if err != nil {
		panic(err) // the options are constants
	}
	return e
})

// The decoder stops at the capacity of the buffer that it is given, whatever the frame claims or contains.
var decoder = sync.OnceValue(func() *zstd.Decoder {
	d, err := zstd.NewReader(nil, zstd.WithDecodeAllCapLimit(true), zstd.WithDecoderMaxMemory(model.GreatestMessageSize), zstd.WithDecoderConcurrency(0))
	if err != nil {
		panic(err) // the options are constants
	}
	return d
})

// Body is a message body as it is stored: the sender's bytes, or one zstd frame of them. Scripts move it without looking into it.
type Body struct {
	Bytes []byte
	size  string // value of compressedMark; "" if Bytes are not compressed
}

// Compress compresses body, unless it is small or that would save less than an eighth.
func Compress(body []byte) Body {
	if len(body) < MinCompressed {
		return Body{Bytes: body}
	}
	b := Body{encoder().EncodeAll(body, make([]byte, 0, len(body)/4)), strconv.Itoa(len(body))}
	if len(b.Bytes)+len(compressedMark)+len("=&")+len(b.size) > len(body)-len(body)/8 {
		return Body{Bytes: body}
	}
	return b
}

// IsCompressed reports whether the body needs its mark in the header.
func (b Body) IsCompressed() bool { return b.size != "" }

// Mark adds the mark of a compressed body to the rest of a header, which has a uid already.
// The mark goes first among the properties, because the forwarding notes must stay last.
func (b Body) Mark(rest string) string {
	if b.size == "" {
		return rest
	}
	at := strings.LastIndexByte(rest, '|') + 1
	return rest[:at] + compressedMark + "=" + b.size + "&" + rest[at:]
}

// Size is the size of the original body. With a damaged mark it is that of the stored bytes, as in the scripts.
func (b Body) Size() int { return originalSize(b.size, len(b.Bytes)) }

func originalSize(mark string, stored int) int {
	if stored == 0 || len(mark) > maxSizeDigits || !digits(mark) {
		return stored
	}
	return int(Int(mark))
}

// checkSize returns an error unless the frame confirms the size in the mark.
func (b Body) checkSize() error {
	var frame zstd.Header
	if err := frame.Decode(b.Bytes); err != nil {
		return err
	}
	size := b.Size()
	if !frame.HasFCS || frame.FrameContentSize != uint64(size) {
		return fmt.Errorf("the frame holds %d bytes, and the header says %.20s", frame.FrameContentSize, b.size)
	}
	if size > model.GreatestMessageSize || size/maxExpansion > len(b.Bytes) {
		return fmt.Errorf("a frame of %d bytes cannot expand to %d", len(b.Bytes), size)
	}
	return nil
}

// CapDamagedSize returns b with a mark of at most limit, unless the frame confirms a greater one. A copy of a corrupt body then
// takes no more of a queue's max_size than a valid message could.
func (b Body) CapDamagedSize(limit int) Body {
	if b.IsCompressed() && b.Size() > limit && b.checkSize() != nil {
		b.size = strconv.Itoa(limit)
	}
	return b
}

// Original decompresses the body. It allocates only when the mark and the frame agree on the size, and then no more than that.
func (b Body) Original() ([]byte, error) {
	if err := b.checkSize(); err != nil {
		return nil, err
	}
	size := b.Size()
	const slack = 16 // lets the decoder copy in whole words
	body, err := decoder().DecodeAll(b.Bytes, make([]byte, 0, size+slack))
	if err == nil && len(body) != size {
		err = fmt.Errorf("it expands to %d bytes instead of %d", len(body), size)
	}
	return body[:len(body):len(body)], err
}

// Restore gives m its original body. If that fails, m keeps the stored bytes and gets model.PropertyCorruptBody.
// Its Size stays what the queue's counters have.
func (b Body) Restore(m *broker.Message) bool {
	if b.size == "" {
		return true
	}
	body, err := b.Original()
	if err == nil {
		m.Body = body
		return true
	}
	if m.Properties == nil {
		m.Properties = map[string]string{}
	}
	m.Properties[model.PropertyCorruptBody], m.Omitted = "the stored zstd frame cannot be decompressed: "+err.Error(), b.Size()-len(b.Bytes)
	return false
}

// DecodeContent gives m the properties and the body of a message in transit. It reports whether the body is intact.
func DecodeContent(m *broker.Message, properties string, stored []byte) bool {
	m.Body = stored
	return Body{stored, decodeProperties(m, properties)}.Restore(m)
}
