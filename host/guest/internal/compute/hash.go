package compute

import (
	"crypto"
	"crypto/hkdf"
	"crypto/hmac"
	_ "crypto/md5" // these register their hashes
	"crypto/pbkdf2"
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha512"
	"encoding"
	"encoding/binary"
	"hash"
	"hash/crc32"
	"math"
	"slices"

	"parley/sdk/abi"
)

const (
	hashPrice = 8   // of a byte
	sumPrice  = 800 // of the last block

	stringCopies = 2 // of bytes that a library takes as a string, and converts back
)

var hashes = []crypto.Hash{crypto.MD5, crypto.SHA1, crypto.SHA224, crypto.SHA256, crypto.SHA384, crypto.SHA512}

// savableHash lets HMAC restore its state instead of hashing the key again, which halves the time of PBKDF2.
type savableHash interface {
	hash.Hash
	encoding.BinaryMarshaler
	encoding.BinaryUnmarshaler
}

// paidHash charges fuel for its work, which also meters and stops the constructions that are built on it.
type paidHash struct {
	savableHash
	pay func(units int)
}

func (h paidHash) Write(b []byte) (int, error) {
	return paidWriter{h.savableHash, h.pay, hashPrice}.Write(b)
}

func (h paidHash) Sum(b []byte) []byte {
	h.pay(sumPrice)
	return h.savableHash.Sum(b)
}

// hash returns the hash that the parameters name, and its constructor.
func (c *call) hash() (crypto.Hash, func() hash.Hash, error) {
	for _, id := range hashes {
		if id.String() == c.text("hash") {
			return id, func() hash.Hash { return paidHash{id.New().(savableHash), c.Pay} }, nil
		}
	}
	return 0, nil, failf(abi.ErrNotAvailable, "hash must be one of %v", hashes)
}

func sum(h hash.Hash, input []byte) []byte {
	h.Write(input)
	return h.Sum(nil)
}

func digest(c *call) ([]byte, error) {
	_, newHash, err := c.hash()
	if err != nil {
		return nil, err
	}
	return sum(newHash(), c.input), nil
}

func authenticate(c *call) ([]byte, error) {
	_, newHash, err := c.hash()
	if err != nil {
		return nil, err
	}
	return sum(hmac.New(newHash, c.params["key"]), c.input), nil
}

func deriveHKDF(c *call) ([]byte, error) {
	id, newHash, err := c.hash()
	if err != nil {
		return nil, err
	}
	length, err := c.number("length", 0, 255*int64(id.Size()))
	if err != nil {
		return nil, err
	}
	c.Hold(stringCopies * len(c.params["info"]))
	return hkdf.Key(newHash, c.input, c.params["salt"], string(c.params["info"]), int(length))
}

func derivePBKDF2(c *call) ([]byte, error) {
	_, newHash, err := c.hash()
	if err != nil {
		return nil, err
	}
	iterations, err := c.number("iterations", 1, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	length, err := c.number("length", 0, math.MaxInt32)
	switch {
	case err != nil || length == 0:
		return nil, err
	case length > int64(c.MaxResult):
		return nil, c.errTooLarge()
	}
	c.Pay(int(length))
	c.Hold(stringCopies*len(c.input) + int(length))
	return pbkdf2.Key(newHash, string(c.input), c.params["salt"], int(iterations), int(length))
}

func checksum(c *call) ([]byte, error) {
	initial, err := c.numberOr("initial", 0, 0, math.MaxUint32)
	if err != nil {
		return nil, err
	}
	crc := uint32(initial)
	for step := range slices.Chunk(c.input, stepBytes) {
		c.Pay(len(step))
		crc = crc32.Update(crc, crc32.IEEETable, step)
	}
	return binary.BigEndian.AppendUint32(nil, crc), nil
}
