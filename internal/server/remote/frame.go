package remote

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// frame is a line of JSON, and then Bytes bytes: the contents of the byte slices in Values, so that a module needs no encoding and no copy.
type frame struct {
	Callback int   `json:"callback,omitempty"` // which of the request's functions to call with Values, from 1; 0: they are the arguments or results
	Values   []any `json:"values"`
	Bytes    int   `json:"bytes,omitempty"`

	data []byte
}

// maxFrameBytes bounds the line and the data of a frame that a host sends.
const maxFrameBytes = 256 << 20

var errMalformed = errors.New("it is malformed")

func (f *frame) encode() []byte {
	f.Bytes = len(f.data)
	line, _ := json.Marshal(f) // an encoder makes only strings, numbers, lists and objects
	return append(append(line, '\n'), f.data...)
}

func parseLine(line []byte) (f frame, err error) {
	decoder := json.NewDecoder(bytes.NewReader(line))
	decoder.UseNumber()
	if decoder.Decode(&f) != nil || f.Bytes < 0 || f.Bytes > maxFrameBytes {
		return f, errMalformed
	}
	return f, nil
}

// parseFrame reads a request, whose line may have at most maxLine bytes.
func parseFrame(body []byte, maxLine int) (frame, error) {
	line, data, _ := bytes.Cut(body, []byte("\n"))
	if len(line) > maxLine {
		return frame{}, errTooLarge
	}
	f, err := parseLine(line)
	if f.data = data; err == nil && f.Bytes != len(data) {
		err = errMalformed
	}
	return f, err
}

// readFrame returns the next frame of an answer.
func readFrame(r *bufio.Reader) (frame, error) {
	var line []byte
	for len(line) <= 1 { // an empty line only keeps the connection open
		var err error
		if line, err = r.ReadBytes('\n'); err != nil {
			return frame{}, err
		}
	}
	f, err := parseLine(line)
	if err == nil {
		f.data = make([]byte, f.Bytes)
		_, err = io.ReadFull(r, f.data)
	}
	return f, err
}
