package abi

import (
	"bytes"
	"strconv"
	"strings"
)

// DialogPrefix begins the name of the steps and signals of a workflow's dialog. A tag that is unique within the job follows, then a colon and the
// dialog's own name.
const DialogPrefix = "parley.dialog:"

// DoDialog is the Command that announces a dialog. It does nothing, but a host without such dialogs rejects it.
const DoDialog = 23

// DialogFlush is the data of a wait on a dialog that takes no reply, and times out once the service has handled what was sent.
const DialogFlush = "flush"

// Kinds of Reply.
const (
	ReplyMessage = "message"
	ReplyEnd     = "end"
	ReplyError   = "error"
)

// A Reply is the outcome of a call on a workflow's dialog.
type Reply struct {
	Kind string
	Type string // of a message
	Code int    // of an error
	Body []byte // of a message, or the description of an error
}

// DecodeReply reads a line with the kind and, after a space, the code or the percent-encoded type. The body follows. No JSON has that form.
func DecodeReply(data []byte) (r Reply, ok bool) {
	line, body, _ := bytes.Cut(data, []byte("\n"))
	kind, detail, _ := strings.Cut(string(line), " ")
	switch r = (Reply{Kind: kind, Body: body}); kind {
	case ReplyMessage:
		r.Type = decodeType(detail)
	case ReplyError:
		r.Code, _ = strconv.Atoi(detail) // the host wrote it
	case ReplyEnd:
	default:
		return Reply{}, false
	}
	return r, true
}

// decodeType does without net/url, which every plugin would link.
func decodeType(encoded string) string {
	if encoded == "" {
		return "DEFAULT"
	}
	parts := strings.Split(encoded, "%")
	decoded := []byte(parts[0])
	for _, part := range parts[1:] {
		digits := min(2, len(part))
		char, _ := strconv.ParseUint(part[:digits], 16, 8)
		decoded = append(append(decoded, byte(char)), part[digits:]...)
	}
	return string(decoded)
}
