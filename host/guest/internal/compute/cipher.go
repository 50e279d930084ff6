package compute

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"slices"

	"parley/sdk/abi"
)

const (
	cipherPrice = 4 // of a byte

	gcmNonceSize, gcmTagSize, gcmShortestTag = 12, 16, 12
)

var errDecryption = failf(abi.ErrFormat, "decryption failed: the key or a parameter is wrong, or the data was changed")

// cipher returns the block cipher, and for GCM the mode too. GCM cannot work in steps, so it is paid for here.
func (c *call) cipher() (cipher.Block, cipher.AEAD, error) {
	name, iv := c.text("cipher"), c.params["iv"]
	if name != "AES-GCM" && name != "AES-CBC" {
		return nil, nil, failf(abi.ErrNotAvailable, "cipher must be AES-GCM or AES-CBC")
	}
	block, err := aes.NewCipher(c.params["key"])
	if err != nil {
		return nil, nil, failf(abi.ErrInvalid, "an AES key has 16, 24 or 32 bytes")
	}
	if name == "AES-CBC" {
		if len(iv) != aes.BlockSize || c.params["additional_data"] != nil || c.params["tag_length"] != nil {
			return nil, nil, failf(abi.ErrInvalid, "AES-CBC needs an iv of 16 bytes, and has no tag or additional data")
		}
		return block, nil, nil
	}
	tag, err := c.numberOr("tag_length", gcmTagSize, 4, gcmTagSize)
	if err != nil {
		return nil, nil, err
	}
	var gcm cipher.AEAD
	switch {
	case len(iv) == 0:
		err = failf(abi.ErrInvalid, "AES-GCM needs an iv")
	case tag == gcmTagSize:
		gcm, err = cipher.NewGCMWithNonceSize(block, len(iv))
	case tag >= gcmShortestTag && len(iv) == gcmNonceSize:
		gcm, err = cipher.NewGCMWithTagSize(block, int(tag))
	default:
		err = failf(abi.ErrNotAvailable, "AES-GCM needs a tag of 16 bytes, or of 12 to 16 with an iv of 12")
	}
	c.Pay(cipherPrice * (len(c.input) + len(iv) + len(c.params["additional_data"])))
	return block, gcm, err
}

func (c *call) cryptInPlace(mode cipher.BlockMode, blocks []byte) {
	for step := range slices.Chunk(blocks, stepBytes) {
		c.Pay(cipherPrice * len(step))
		mode.CryptBlocks(step, step)
	}
}

func encrypt(c *call) ([]byte, error) {
	block, gcm, err := c.cipher()
	if err != nil {
		return nil, err
	}
	if gcm != nil {
		return gcm.Seal(c.Grow(nil, len(c.input)+gcmTagSize), c.params["iv"], c.input, c.params["additional_data"]), nil
	}
	padding := aes.BlockSize - len(c.input)%aes.BlockSize
	blocks := append(c.Grow(nil, len(c.input)+padding), c.input...)
	blocks = append(blocks, bytes.Repeat([]byte{byte(padding)}, padding)...)
	c.cryptInPlace(cipher.NewCBCEncrypter(block, c.params["iv"]), blocks)
	return blocks, nil
}

func decrypt(c *call) ([]byte, error) {
	block, gcm, err := c.cipher()
	if err != nil {
		return nil, err
	}
	if gcm != nil {
		plain, err := gcm.Open(c.Grow(nil, len(c.input)), c.params["iv"], c.input, c.params["additional_data"])
		if err != nil {
			return nil, errDecryption
		}
		return plain, nil
	}
	if len(c.input) == 0 || len(c.input)%aes.BlockSize != 0 {
		return nil, errDecryption
	}
	blocks := append(c.Grow(nil, len(c.input)), c.input...)
	c.cryptInPlace(cipher.NewCBCDecrypter(block, c.params["iv"]), blocks)
	return withoutPadding(blocks)
}

// withoutPadding removes PKCS #7 padding. Its time does not reveal which byte is wrong.
func withoutPadding(blocks []byte) ([]byte, error) {
	last := blocks[len(blocks)-1]
	valid := subtle.ConstantTimeLessOrEq(1, int(last)) & subtle.ConstantTimeLessOrEq(int(last), aes.BlockSize)
	for i := 1; i <= aes.BlockSize; i++ {
		isPadding := subtle.ConstantTimeLessOrEq(i, int(last))
		valid &= subtle.ConstantTimeSelect(isPadding, subtle.ConstantTimeByteEq(blocks[len(blocks)-i], last), 1)
	}
	if valid == 0 {
		return nil, errDecryption
	}
	return blocks[:len(blocks)-int(last)], nil
}
