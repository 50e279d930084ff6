package program

import (
	"bytes"
	"io"
)

// UploadBody returns what an attempt uploads. Its period divides no chunk size, so a lost or repeated chunk changes what follows.
func UploadBody(attempt string, size int) io.Reader {
	block := bytes.Repeat([]byte(attempt+"\n"), 3001)
	var blocks []io.Reader
	for ; size > 0; size -= len(block) {
		blocks = append(blocks, bytes.NewReader(block[:min(size, len(block))]))
	}
	return io.MultiReader(blocks...)
}
