package http

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"syscall"
)

// rehearser is a dialError that can run a dial function again, with a stand-in for the connection that it opens.
type rehearser interface {
	ParleyRehearse(dial func() (net.Conn, error)) (net.Conn, error)
}

// checkAfterDial runs the part of a dial function that follows its dial. That part may check the peer or begin a handshake, and the host
// must not send a request that it would have stopped.
func checkAfterDial(ctx context.Context, t *http.Transport, failed dialError) error {
	//lint:ignore SA1019 programs still set Dial
	dial := t.Dial
	if t.DialContext != nil {
		dial = func(network, address string) (net.Conn, error) { return t.DialContext(ctx, network, address) }
	}
	r, canRehearse := failed.(rehearser)
	if dial == nil || !canRehearse {
		return nil
	}
	_, _, address := failed.ParleyDial()
	conn, err := r.ParleyRehearse(func() (net.Conn, error) { return dial("tcp", address) })
	if err == nil && conn != nil {
		defer conn.Close()
	}
	_, addsTLS := conn.(*tls.Conn)
	dialedInOtherGoroutine := errors.As(err, new(dialError))
	onlyTunesSocket := errors.Is(err, syscall.ENOPROTOOPT)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case addsTLS:
		return unsupported("a dial function that adds TLS", "remove it, and use an https URL")
	case err == nil || dialedInOtherGoroutine || onlyTunesSocket:
		return nil
	}
	return unsupported(fmt.Sprintf("a dial function that checks or uses its connection (%v)", err), useWorker)
}
