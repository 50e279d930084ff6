package projection

import (
	"encoding/json"
	"errors"
	"io"
)

// Offset returns the position of a document's JSON syntax error: the first invalid byte, or the one that nests too deep. It returns the document's
// length if that is truncated or valid. The result matches what encoding/json reports in the guest.
func Offset(document []byte) int {
	_, err := new(Projection).read(nil, document)
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return len(document) // encoding/json gives tru and trx the same offset
	}
	return syntaxOffset(document) - 1 // it counts the invalid byte too
}

// syntaxOffset returns the offset in encoding/json's error for an invalid document.
func syntaxOffset(document []byte) int {
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(document, new(json.RawMessage))); ok {
		return int(syntax.Offset)
	}
	return len(document)
}
