package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/testkit/redistest"
)

func TestASendOnADialogOutlastsASlowReadOfItsEndpoint(t *testing.T) {
	t.Parallel()
	s := redistest.Borrow(t)
	x := newRigOn(t, s, nil)
	handle := x.dialog(0).Handle
	proxy := redistest.NewProxy(t, s.Addr())
	x.opt.URL = proxy.URL()
	stranger := x.open(t) // has not seen the endpoint

	read := proxy.HoldReply(redistest.Command("HMGET", x.b.conn.Keys().Prefix("from")+"ep"))
	go func() {
		<-read.Hit()
		time.AfterFunc(server.LookTimeout*3/2, read.Release)
	}()
	_, err := stranger.SendOn(t.Context(), handle, broker.Outgoing{})
	x.ok(err)
	read.Await(t)
}
