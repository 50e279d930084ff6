package guest

import (
	"errors"
	"io"
	"strconv"
	"time"

	"parley/internal/runner/outbound"
	"parley/sdk/abi"
)

// A streamed request uses forms of http_start, and needs no import of its own.

// maxPseudoValue keeps sums of sizes from overflowing.
const maxPseudoValue = 1 << 60

var errUploadForm = errors.New("invalid request: pseudo-headers such as :upload take a number from -1, and :upload takes no body")

func isPseudoHeader(name []byte) bool {
	switch string(name) {
	case abi.HeaderUpload, abi.HeaderWrite, abi.HeaderWait, abi.HeaderCall, abi.HeaderTimeout, abi.HeaderFlush:
		return true
	}
	return false
}

// pseudoHeaders returns their values by name, or nil.
func pseudoHeaders(headers []byte) (values map[string]int64, err error) {
	abi.ParseProperties(headers, func(name, text []byte) {
		if !isPseudoHeader(name) {
			return
		}
		if values == nil {
			values = map[string]int64{}
		}
		value, invalid := strconv.ParseInt(string(text), 10, 64)
		if invalid != nil || value < -1 || value > maxPseudoValue {
			err = errUploadForm
		}
		values[string(name)] = value
	})
	return values, err
}

// writeBody adds to the body of a call, and returns how many bytes there was room for.
func (in *instance) writeBody(call *outbound.Call, data []byte, waitMS int64) int64 {
	if call == nil {
		return int64(abi.ErrIndex)
	}
	in.hostCalls-- // the server decides how many writes it takes
	n, err := in.http.Write(call, data)
	if isFull := n == 0 && err == nil && len(data) > 0; isFull && waitMS != 0 {
		in.awaitHTTP(waitMS, in.http.Finished())
		n, err = in.http.Write(call, data)
	}
	switch {
	case errors.Is(err, io.ErrClosedPipe):
		return int64(abi.ErrNotFound)
	case err != nil:
		return in.rejectRequest(err)
	}
	in.charge(n + fileCallCost)
	return int64(n)
}

// adjustCall applies :timeout and :flush to a call. It returns 0 while that waits for 100 Continue, and otherwise 1.
func (in *instance) adjustCall(call *outbound.Call, pseudo map[string]int64) int64 {
	if call == nil {
		return int64(abi.ErrIndex)
	}
	in.hostCalls-- // a guest polls for 100 Continue
	in.charge(fileCallCost)
	if ms, ok := pseudo[abi.HeaderTimeout]; ok {
		call.AllowTime(time.Duration(min(ms, in.plugin.opts.Limits.Time.Milliseconds())) * time.Millisecond)
	}
	form, flushes := pseudo[abi.HeaderFlush]
	if !flushes {
		return 1
	}
	switch mayWrite, err := in.http.Flush(call, form == 1); {
	case err != nil:
		return in.rejectRequest(err)
	case mayWrite:
		return 1
	}
	return 0
}
