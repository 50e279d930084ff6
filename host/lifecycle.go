package host

import (
	"context"
	"sync/atomic"
	"time"
)

// settleLimit is the timeout of a settle or release call during shutdown. Such a call has its own context, because cancelling it with the host would
// lose the handlers' work.
const settleLimit = 2 * time.Second

// lifecycle says how far a run of the host has come. Host.Run advances it, and the parts read it.
type lifecycle struct {
	started     atomic.Bool // the contexts below are set, so readers may start
	lateInDrain atomic.Bool // at most settleLimit of the drain is left
	unreleased  atomic.Bool // set by a reader that has left messages locked in the drain

	receiving context.Context // opens readers; ends with Run's
	calls     context.Context // of turns and renewals; ends settleLimit after that
	settling  context.Context // for turns whose failure would discard attempts; ends settleLimit after lateInDrain is set
	guests    context.Context // of attempts; ends when the drain is over
}
