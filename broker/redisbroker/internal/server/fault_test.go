package server

import (
	"context"
	"net"
	"testing"
	"time"

	"parley/broker"
)

func TestADialTimeoutIsAnUnreachableServer(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	late := net.Dialer{Deadline: time.Unix(1, 0)}
	_, timeout := late.Dial("tcp", listener.Addr().String())

	s := &Server{opt: Options{URL: "redis://" + listener.Addr().String()}}
	for cause, want := range map[error]broker.ErrorKind{
		timeout:                  broker.ErrUnreachable.Kind,
		context.DeadlineExceeded: broker.ErrorCanceled,
		context.Canceled:         broker.ErrorCanceled,
	} {
		if got := broker.KindOf(s.Fault("send", cause)); got != want {
			t.Errorf("%v is of kind %q, want %q", cause, got, want)
		}
	}
}
