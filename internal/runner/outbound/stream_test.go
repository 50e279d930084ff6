package outbound

import (
	"context"
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"parley/host"
	"parley/internal/model"
)

// serveChunks sends "first", and then what it receives from more. The body never ends.
func serveChunks(t *testing.T, more <-chan string) string {
	return serve(t, func(w writer, r request) {
		for chunk := "first"; r.Context().Err() == nil; {
			_, _ = io.WriteString(w, chunk)
			w.(http.Flusher).Flush()
			select {
			case chunk = <-more:
			case <-r.Context().Done():
			}
		}
	}).URL
}

// stream starts a call and returns when its first chunk is there.
func (x *tester) stream(s *Session, url string) *Call {
	c, err := x.start(s, url)
	if err != nil {
		x.t.Fatal(err)
	}
	for len(s.Chunk(c, 0)) == 0 {
		<-s.Finished()
		if _, err := s.Next(c); err != nil {
			x.t.Fatal(err)
		}
	}
	return c
}

func TestChunksAreReadOnceAndBeforeTheError(t *testing.T) {
	more := make(chan string)
	url := serveChunks(t, more)
	x := newTester(t, Options{}, url)
	x.rules.Limits.Response = len("firstsec")
	s := x.session()
	c := x.stream(s, url)
	more <- "second"
	<-c.Done()
	for _, want := range []string{"first", "sec"} { // the first has not grown since its length was asked for
		_, err := s.Next(c)
		if got := s.Chunk(c, 100); err != nil || string(got) != want {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	if _, err := s.Next(c); !errors.Is(err, ErrTooLarge) {
		t.Errorf("the body ended with %v", err)
	}
}

func TestOnlyAStreamThatTheHandlerWaitsForIsAnOutage(t *testing.T) {
	url := serveChunks(t, nil)
	x := newTester(t, Options{}, url)
	for _, waits := range []bool{true, false} {
		s := x.session()
		c := x.stream(s, url)
		if s.Chunk(c, 100); waits {
			s.Chunk(c, 100)
		}
		s.TimedOut(time.Nanosecond)
		postponed := s.Postpone(&host.Result{})
		s.End()
		if failing := len(x.client.breakers.failing) > 0; postponed != waits || failing != waits {
			t.Errorf("waits %v: postponed %v, counted by a breaker %v", waits, postponed, failing)
		}
	}
}

func TestAReplayOfACancelledStreamHasItsChunksAndNoEnd(t *testing.T) {
	url := serveChunks(t, nil)
	x := newTester(t, Options{}, url)
	var resp *model.HTTPResponse
	var err error
	for _, replays := range []bool{false, true} {
		s := x.session()
		s.inv.HTTP = func(_ *model.HTTPRequest, live model.HTTPTransport) (model.HTTPTransport, error) {
			return func(ctx context.Context) (*model.HTTPResponse, error) {
				if !replays {
					resp, err = live(ctx)
				}
				return resp, err
			}, nil
		}
		c := x.stream(s, url)
		chunk := s.Chunk(c, 100)
		if next, err := s.Next(c); string(chunk) != "first" || next != nil || err != nil {
			t.Errorf("replays %v: got %q, and then %v, %v", replays, chunk, next, err)
		}
		s.End()
	}
}

func TestAHandlerThatIsFarBehindGetsSmallChunks(t *testing.T) {
	url := serve(t, func(w writer, _ request) { _, _ = w.Write(make([]byte, 2*maxChunk+1)) }).URL
	x := newTester(t, Options{}, url)
	s := x.session()
	c, err := x.start(s, url)
	if err != nil {
		t.Fatal(err)
	}
	s.Chunk(c, 0)
	<-c.Done()
	if _, err := s.Next(c); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int{maxChunk, maxChunk, 1, 0} {
		if got := len(s.Chunk(c, 3*maxChunk)); got != want {
			t.Errorf("a chunk has %d bytes, want %d", got, want)
		}
	}
}
