package record

import (
	"bytes"
	"math/bits"

	"github.com/klauspost/compress/zstd"
)

const (
	payloadWindow   = 64 << 20 // bounds an encoder's memory. A delta finds nothing that lies further back
	greatestPayload = 1 << 30  // above the size of any module, for a damaged frame
	baseDictionary  = 1
)

// PackModule compresses a module. It uses base, an earlier version or nil, as a dictionary if that halves the result.
func PackModule(code, base []byte) (payload []byte, isDelta bool) {
	whole := encodePayload(code, nil)
	if base == nil {
		return whole, false
	}
	delta := encodePayload(code, base)
	if len(delta) > len(whole)/2 {
		return whole, false
	}
	if decoded, err := UnpackModule(delta, base); err != nil || !bytes.Equal(decoded, code) { // dictionaries of this size are little used
		return whole, false
	}
	return delta, true
}

// encodePayload does not use the default level, which finds little in a large dictionary.
func encodePayload(code, base []byte) []byte {
	window := min(max(1<<bits.Len(uint(len(base)+len(code))), zstd.MinWindowSize), payloadWindow)
	options := []zstd.EOption{
		zstd.WithEncoderLevel(zstd.SpeedBetterCompression), zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true), zstd.WithWindowSize(window),
	}
	if base != nil {
		options = append(options, zstd.WithEncoderDictRaw(baseDictionary, base))
	}
	e, err := zstd.NewWriter(nil, options...)
	if err != nil {
		panic(err) // the options are valid for any module
	}
	return e.EncodeAll(code, nil)
}

// UnpackModule reverses PackModule. base is nil unless the payload is a delta.
func UnpackModule(payload, base []byte) ([]byte, error) {
	options := []zstd.DOption{zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(greatestPayload)}
	if base != nil {
		options = append(options, zstd.WithDecoderDictRaw(baseDictionary, base))
	}
	d, err := zstd.NewReader(nil, options...)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return d.DecodeAll(payload, nil)
}
