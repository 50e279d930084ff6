package guest

import (
	"errors"
	"io"
	"strconv"

	"parley/host/outbound"
	"parley/sdk/abi"
)

// A streamed request uses forms of http_start, because new imports would keep every module that makes calls from loading on older hosts.

// maxPseudoValue keeps sums of sizes from overflowing.
const maxPseudoValue = 1 << 60

var errUploadForm = errors.New("invalid request: the headers :upload, :write and :wait take a number from -1, and :upload takes no body")

func isPseudoHeader(name []byte) bool {
	return string(name) == abi.HeaderUpload || string(name) == abi.HeaderWrite || string(name) == abi.HeaderWait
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
