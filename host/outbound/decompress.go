package outbound

import (
	"bufio"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/binary"
	"io"
	"net/http"
	"strings"

	"parley/host"
)

// decompressed returns the body of got. net/http decodes only the gzip that it asked for, but some servers send other encodings unasked, such as
// the one that an object was stored with. Like net/http, it leaves the body alone if the request named an encoding or a range.
func decompressed(req *host.HTTPRequest, got *http.Response) (io.Reader, error) {
	encoding := strings.ToLower(strings.Join(got.Header["Content-Encoding"], ","))
	if encoding != "deflate" && encoding != "x-gzip" || req.Header.Get("Accept-Encoding") != "" || req.Header.Get("Range") != "" {
		return got.Body, nil
	}
	body := bufio.NewReader(got.Body)
	start, err := body.Peek(2)
	if len(start) == 0 && err == io.EOF {
		return body, nil
	} else if err != nil {
		return nil, err
	}
	got.Header.Del("Content-Encoding")
	got.Header.Del("Content-Length")
	got.Uncompressed = true
	switch {
	case encoding == "x-gzip":
		return gzip.NewReader(body)
	case start[0]&0x0f == 8 && binary.BigEndian.Uint16(start)%31 == 0: // the header of RFC 1950, which some servers omit
		return zlib.NewReader(body)
	}
	return flate.NewReader(body), nil
}
