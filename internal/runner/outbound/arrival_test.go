package outbound

import (
	"bytes"
	"crypto/rand"
	"errors"
	"strconv"
	"testing"
	"time"

	"parley/host"
)

const unreadLimit = 1000

// serveLongBody serves a body far above the limit, and announces its length at the path /sized.
func serveLongBody(t *testing.T) (x *tester, url string, body []byte) {
	body = make([]byte, 200*unreadLimit)
	_, _ = rand.Read(body)
	url = serve(t, func(w writer, r request) {
		if r.URL.Path == "/sized" {
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		}
		_, _ = w.Write(body)
	}).URL
	x = newTester(t, Options{}, url)
	x.rules.Limits.Response, x.rules.LimitUnread = unreadLimit, true
	return x, url, body
}

func TestAStreamIsLimitedByItsUnreadBytes(t *testing.T) {
	x, url, want := serveLongBody(t)
	for _, path := range []string{"/sized", "/chunked"} {
		s := x.session()
		c := x.stream(s, url+path)
		var got []byte
		for {
			resp, err := s.Next(c)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			if resp == nil {
				<-s.Finished()
				continue
			}
			if cap(resp.Body) > 3*unreadLimit {
				t.Fatalf("%s: the host holds %d bytes", path, cap(resp.Body))
			}
			chunk := s.Chunk(c, len(want))
			if len(chunk) == 0 {
				break
			}
			got = append(got, chunk...)
		}
		if !bytes.Equal(got, want) {
			t.Errorf("%s: got %d bytes that differ from the %d sent", path, len(got), len(want))
		}
		if _, err := x.get(s, url+path); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%s without streaming: %v", path, err)
		}
	}
}

func TestAStreamThatIsLeftUnreadIsNoOutage(t *testing.T) {
	x, url, _ := serveLongBody(t)
	s := x.session()
	s.Close(x.stream(s, url))
	if s.Postpone(&host.Result{}) || s.End()[0].ErrorType != "" {
		t.Errorf("closing it counts as a failure: %+v", s.End())
	}

	// On a busy machine the call may time out before the limit is reached.
	for x.rules.Limits.Time = 50 * time.Millisecond; x.rules.Limits.Time < time.Minute; x.rules.Limits.Time *= 4 {
		s = x.session()
		c, err := x.start(s, url)
		if err != nil {
			t.Fatal(err)
		}
		s.Chunk(c, 0)
		<-c.Done()
		if _, err := s.Poll(c); errors.Is(err, ErrTooLarge) && !s.Postpone(&host.Result{}) {
			return
		}
	}
	t.Error("its timeout is blamed on the server")
}
