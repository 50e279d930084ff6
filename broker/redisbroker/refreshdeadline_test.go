package redisbroker

import (
	"context"
	"testing"
	"time"
)

// justExpired is a context between its deadline and the firing of its timer. A socket may time out in that gap.
type justExpired struct{ context.Context }

func (justExpired) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

func TestACallersDeadlineIsNoFailedRefresh(t *testing.T) {
	p, _, _ := behindProxy(t)
	o := &fixture{opt: Options{URL: p.URL(), Namespace: "r", Log: func(msg string, args ...any) { t.Error(msg, args) }}}
	b := o.open(t)
	if err := b.dir.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.dir.Stale()
	if err := b.dir.Fresh(justExpired{t.Context()}); err != nil {
		t.Error(err)
	}
}
