package outbound

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"errors"
	"strconv"
	"testing"
)

func TestGzipKeepsItsHeadersApart(t *testing.T) {
	t.Parallel()
	var packed bytes.Buffer
	compressor := gzip.NewWriter(&packed)
	_, _ = compressor.Write([]byte("aaa"))
	_ = compressor.Close()
	url := serve(t, func(w writer, r request) {
		w.Header().Set("Content-Encoding", r.Header.Get("Accept-Encoding"))
		_, _ = w.Write(packed.Bytes())
	}).URL
	x := newTester(t, Options{NoBreaker: true}, url)
	for range 2 { // the second reuses a decompressor
		resp, err := x.get(x.session(), url)
		if err != nil || string(resp.Body) != "aaa" || resp.Header.Get("Content-Encoding")+resp.Header.Get("Content-Length") != "" {
			t.Fatalf("got %+v, %v", resp, err)
		}
		if resp.Encoded.Get("Content-Encoding") != "gzip" || resp.Encoded.Get("Content-Length") != strconv.Itoa(packed.Len()) {
			t.Errorf("the removed headers are %v", resp.Encoded)
		}
	}
}

func TestDeflateIsDecompressedWithinTheLimit(t *testing.T) {
	t.Parallel()
	url := serve(t, func(w writer, r request) {
		w.Header().Set("Content-Encoding", "deflate")
		if size, err := strconv.Atoi(r.URL.Path[1:]); err == nil {
			compressor := zlib.NewWriter(w)
			_, _ = compressor.Write(bytes.Repeat([]byte("a"), size))
			_ = compressor.Close()
		} else {
			_, _ = w.Write([]byte(r.URL.RawQuery))
		}
	}).URL
	x := newTester(t, Options{NoBreaker: true}, url)
	if resp, err := x.get(x.session(), url+"/3"); err != nil || string(resp.Body) != "aaa" || resp.Header.Get("Content-Encoding") != "" {
		t.Errorf("got %+v, %v", resp, err)
	}
	if resp, err := x.get(x.session(), url+"/empty"); err != nil || len(resp.Body) != 0 {
		t.Errorf("an empty body: got %+v, %v", resp, err)
	}
	for path, want := range map[string]error{"/5000000": ErrTooLarge, "/corrupt?garbage": ErrNoResponse} {
		if _, err := x.get(x.session(), url+path); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", path, err, want)
		}
	}
	s := x.session()
	req, _ := NewRequest("", url+"/3", nil)
	req.Header.Set("Accept-Encoding", "deflate")
	call, _ := s.Start(req)
	if resp, err := s.Wait(call); err != nil || string(resp.Body) == "aaa" || resp.Header.Get("Content-Encoding") != "deflate" {
		t.Errorf("a request that named the encoding: got %+v, %v", resp, err)
	}
}
