package outbound

import (
	"bytes"
	"compress/zlib"
	"errors"
	"strconv"
	"testing"
)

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
