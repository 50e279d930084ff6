package projection

import (
	"encoding/json"
	"errors"
	"io"
)

// Offset returns the position of a document's JSON syntax error: the first invalid byte, or the one that nests too deep. It returns the document's
// length if that is truncated or valid.
func Offset(document []byte) int {
	if mayBecomeJSON(document) {
		return len(document) // encoding/json gives tru and trx the same offset
	}
	at := syntaxOffset(document) - 1
	for !mayBecomeJSON(document[:at]) { // it counts the whole invalid character or escape, which has at most six bytes
		at--
	}
	return at
}

func mayBecomeJSON(text []byte) bool {
	_, err := new(Projection).read(nil, text)
	return err == nil || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// syntaxOffset returns the offset in encoding/json's error for an invalid document.
func syntaxOffset(document []byte) int {
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(document, new(json.RawMessage))); ok {
		return int(syntax.Offset)
	}
	return len(document)
}
