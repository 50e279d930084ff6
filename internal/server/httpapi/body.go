package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/server/httpapi/internal/jsonlimit"
	"parley/internal/text/usertext"
)

// format says how a route's body is decoded, and so what memory that takes.
type format int

const (
	formatOpaque   format = iota // the route stores its body as it is, or has none
	formatJSON                   // huma decodes it
	formatMessages               // the handler decodes a batch or CloudEvents
	formatDocument               // definitions, whose aliases can make a short body large
)

const (
	// firstBodyBuffer bounds what a client can make the host allocate by its Content-Length alone.
	firstBodyBuffer = 32 << 10
	// decodedPerByte is how much memory a byte of JSON takes at most once it is decoded. Tiny properties take the most.
	decodedPerByte = 24
	// smallBody is decoded without waiting, so that settling a message never queues behind large batches.
	smallBody = 4 << 10
	// maxUnusedBody is how much is read on a route that takes no body, to see whether it is one of emptyBodies.
	maxUnusedBody = 64
	// net/http itself reads up to smallRemainder of a rejected body. Of a larger one, reject discards up to maxDiscarded, for discardTimeout.
	smallRemainder = 256 << 10
	maxDiscarded   = 128 << 20
	discardTimeout = 5 * time.Second
)

// emptyBodies are what clients send when they have nothing to send.
var emptyBodies = []string{"", "{}", "[]", "null", `""`}

// plainEncodings are the values of Content-Encoding for an uncompressed body. Some senders put their character set there.
var plainEncodings = []string{"", "identity", "utf-8", "utf8"}

var errUnusedBody = invalid("this route takes no body: put its parameters into the query, as /openapi.json lists them")

func (c *call) isUpload() bool {
	return c.route.upload || c.route.uploader != "" && c.principal.Role.Allows(c.route.uploader)
}

// readBody fills c.body, and returns how much of memory it took.
func (c *call) readBody(memory *gauge) (held int64, err error) {
	length, limit := c.r.ContentLength, c.h.options.Limits.MaxBody
	if length == 0 {
		return 0, nil
	}
	if !slices.Contains(plainEncodings, strings.ToLower(c.r.Header.Get("Content-Encoding"))) {
		return 0, newProblem(http.StatusUnsupportedMediaType, "UnsupportedEncoding", "Content-Encoding is not supported: send the body uncompressed")
	}
	switch {
	case c.isUpload():
		limit = maxModuleBytes
		_ = http.NewResponseController(c.ResponseWriter).SetReadDeadline(time.Now().Add(uploadTimeout))
	case !c.route.takesBody():
		limit = maxUnusedBody
	}
	if length > limit {
		return 0, c.bodyTooLarge(limit)
	}
	if length < 0 {
		length = limit
	}
	for err == nil && int64(len(c.body)) <= limit {
		if int64(len(c.body)) == held {
			more := max(3*held, firstBodyBuffer)
			// Only a token that may deploy can upload. Growing by steps, concurrent uploads would all run out of memory halfway.
			if held+more >= length || c.isUpload() && c.r.ContentLength > 0 {
				more = length + 1 - held // one more byte finds the end, or an excess
			}
			if !memory.take(more) {
				return held, overloaded("this host is receiving too many large requests")
			}
			held += more
			c.body = append(make([]byte, 0, held), c.body...)
		}
		var n int
		n, err = c.r.Body.Read(c.body[len(c.body):held])
		c.body = c.body[:len(c.body)+n]
	}
	switch {
	case int64(len(c.body)) > limit:
		return held, c.bodyTooLarge(limit)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return held, newProblem(http.StatusRequestTimeout, "RequestTimeout", "the body did not arrive in time; nothing was done")
	case err != io.EOF:
		return held, newProblem(http.StatusBadRequest, "IncompleteBody", "the body ended early; nothing was done")
	}
	// The deadline would end a long poll too.
	_ = http.NewResponseController(c.ResponseWriter).SetReadDeadline(time.Time{})
	return held, nil
}

// reject answers at once, and then discards a token holder's unread body. Clients such as Python's read the answer only after they have sent
// everything, so closing the connection would show them a reset instead, and they would retry.
func (c *call) reject(err error) {
	unread := c.r.ContentLength
	control := http.NewResponseController(c.ResponseWriter)
	discards := c.principal.Role != "" && unread > smallRemainder && unread <= maxDiscarded && len(c.body) == 0 &&
		c.r.Header.Get("Expect") == "" && control.EnableFullDuplex() == nil
	if discards {
		c.Header().Set("Connection", "close")
	}
	if c.fail(err); discards && c.flush() {
		_ = control.SetReadDeadline(time.Now().Add(discardTimeout))
		_, _ = io.Copy(io.Discard, c.r.Body)
	}
}

func (c *call) bodyTooLarge(limit int64) error {
	remedy := "send less, or raise host.api.max_body"
	switch {
	case !c.route.takesBody():
		return errUnusedBody
	case c.isUpload():
		remedy = "build a smaller module"
	}
	return newProblem(http.StatusRequestEntityTooLarge, "BodyTooLarge", fmt.Sprintf("the body is larger than %d bytes: %s", limit, remedy))
}

// checkBody rejects a body that the route would ignore, or that huma would alter or spend much memory on.
func (c *call) checkBody() error {
	switch {
	case !c.route.takesBody() && !slices.Contains(emptyBodies, string(bytes.TrimSpace(c.body))):
		return errUnusedBody
	case c.route.format == formatJSON:
		if c.body = bytes.TrimSpace(usertext.TrimMark(c.body)); len(c.body) == 0 || string(c.body) == "null" {
			c.body = nil
			return nil
		}
		return checkJSON("the body", c.body, http.StatusBadRequest)
	}
	return nil
}

// checkJSON is jsonlimit.Check for a part of the request, with the status for a syntax error.
func checkJSON(part string, text []byte, status int) error {
	switch err := jsonlimit.Check(text); {
	case errors.Is(err, jsonlimit.ErrTooComplex):
		return newProblem(http.StatusRequestEntityTooLarge, "BodyTooLarge", part+": "+err.Error())
	case err != nil:
		return newProblem(status, broker.ErrInvalid.Reason, part+": "+err.Error())
	}
	return nil
}

// awaitDecoding waits until there is memory to decode the body, and sets c.decoded to return it.
func (c *call) awaitDecoding() error {
	budget, cost := c.h.decoding, min(decodedPerByte*int64(len(c.body)), maxDecodingMemory)
	if c.route.format == formatDocument {
		budget, cost = c.h.documents, 1
	} else if c.route.format == formatOpaque || len(c.body) <= smallBody {
		return nil
	}
	ctx, cancel := context.WithTimeout(c.ctx, decodingTimeout)
	defer cancel()
	if budget.Acquire(ctx, cost) != nil {
		return overloaded("this host is decoding too many large requests")
	}
	c.decoded = sync.OnceFunc(func() { budget.Release(cost) })
	return nil
}
