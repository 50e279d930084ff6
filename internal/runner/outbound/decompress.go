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
	"sync"

	"parley/internal/model"
)

// asksForGzip is the rule by which net/http would ask for it. That would discard the Content-Length, which Node's clients report.
func asksForGzip(req *model.HTTPRequest) bool {
	return req.Header.Get("Accept-Encoding") == "" && req.Header.Get("Range") == "" && req.Method != http.MethodHead
}

// gunzip makes got decompress its body if that is gzip, and returns the headers that it has removed.
func gunzip(got *http.Response) http.Header {
	if got.ContentLength == 0 || !strings.EqualFold(got.Header.Get("Content-Encoding"), "gzip") {
		return nil
	}
	got.Body, got.ContentLength = &gzipBody{ReadCloser: got.Body}, -1
	return removeEncoding(got)
}

func removeEncoding(got *http.Response) http.Header {
	removed := http.Header{}
	for _, name := range []string{"Content-Encoding", "Content-Length"} {
		if values, ok := got.Header[name]; ok {
			removed[name] = values
		}
		delete(got.Header, name)
	}
	got.Uncompressed = true
	return removed
}

var gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}

// gzipBody reads nothing until it is read, because the body may come long after the headers.
type gzipBody struct {
	io.ReadCloser
	reader *gzip.Reader
}

func (b *gzipBody) Read(p []byte) (int, error) {
	if b.reader == nil {
		b.reader = gzipReaders.Get().(*gzip.Reader)
		_ = b.reader.Reset(b.ReadCloser) // its Read returns the error
	}
	return b.reader.Read(p)
}

func (b *gzipBody) Close() error {
	if b.reader != nil {
		gzipReaders.Put(b.reader)
		b.reader = nil
	}
	return b.ReadCloser.Close()
}

// decompressed returns the body of got. Some servers send other encodings than gzip unasked, such as the one that an object was stored with.
// It leaves the body alone if the request named an encoding or a range.
func decompressed(req *model.HTTPRequest, got *http.Response, resp *model.HTTPResponse) (io.Reader, error) {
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
	resp.Encoded = removeEncoding(got)
	switch {
	case encoding == "x-gzip":
		return gzip.NewReader(body)
	case start[0]&0x0f == 8 && binary.BigEndian.Uint16(start)%31 == 0: // the header of RFC 1950, which some servers omit
		return zlib.NewReader(body)
	}
	return flate.NewReader(body), nil
}
