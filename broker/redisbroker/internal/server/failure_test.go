package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
)

// failures are errors of calls, with what is known of a call that returned one.
var failures = []struct {
	err  error
	want failure
}{
	{nil, noFailure},
	{Answered("BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."), refusedWhole},
	{Answered("NOREPLICAS Not enough good replicas to write."), refusedWhole},
	{Answered("MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk."), refusedWhole},
	{Answered("LOADING Redis is loading the dataset in memory"), refusedWhole},
	{Answered("READONLY You can't write against a read only replica."), refusedWhole},
	{Answered("READONLY You can't write against a read only replica. script: 1f, on @user_script:12."), refusedWhole},
	{Answered("ERR READONLY You can't write against a read only replica."), refusedWhole},
	{Answered("ERR readonly: this node is a replica"), refusedWhole},
	{Answered("ERR You can't write against a read only replica"), refusedWhole},
	{Answered("ERR Error running script (call to f_1f): @user_script:12: -READONLY You can't write against a read only replica."), refusedWhole},
	{Answered("ERR Error running script (call to f_1f): @user_script: 12: -NOREPLICAS Not enough good replicas to write."), refusedWhole},
	{Answered("ERR LOADING Redis is loading the dataset in memory"), refusedWhole},
	{Answered("ERR max number of clients reached"), refusedWhole},
	{Answered("CLUSTERDOWN Hash slot not served"), refusedWhole},
	{Answered("TRYAGAIN Multiple keys request during rehashing of slot"), refusedWhole},
	{Answered("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."), refusedWhole},
	{Answered("MOVED 3999 127.0.0.1:6381"), refusedWhole},
	{Answered("EXECABORT Transaction discarded because of: READONLY You can't write against a read only replica."), refusedWhole},
	{Answered("EXECABORT Transaction discarded because of: NOREPLICAS Not enough good replicas to write."), refusedWhole},
	{fmt.Errorf("settle: %w", Answered("NOREPLICAS Not enough good replicas to write.")), refusedWhole},
	{&net.OpError{Op: "dial", Net: "tcp", Err: errors.New("connection refused")}, refusedWhole},
	{Answered("NOAUTH Authentication required."), refusedWhole},
	{redis.ErrPoolTimeout, refusedWhole},
	{&net.OpError{Op: "write", Net: "tcp", Err: errStale}, refusedWhole},

	{Answered("EXECABORT Transaction discarded because of previous errors."), refusedForUs},
	{Answered("EXECABORT Transaction discarded because of: OOM command not allowed when used memory > 'maxmemory'."), refusedForUs},
	{Answered("OOM command not allowed when used memory > 'maxmemory'."), refusedForUs},
	{Answered("NOPERM User plain has no permissions to run the 'xadd' command"), refusedForUs},
	{Answered("WRONGTYPE Operation against a key holding the wrong kind of value"), refusedForUs},
	{Answered("BUSYGROUP Consumer Group name already exists"), refusedForUs},
	{Answered("NOGROUP No such key"), refusedForUs},
	{Answered("NOSCRIPT No matching script."), refusedForUs},
	{Answered("ERR unknown command 'READONLY', with args beginning with: "), refusedForUs},
	{redis.Nil, refusedForUs},
	{redis.ErrClosed, refusedForUs},
	{broker.ErrUnreachable.With("said already"), refusedForUs},
	{fmt.Errorf("send: %w", broker.ErrQuota), refusedForUs},

	{io.EOF, outcomeUnknown},
	{io.ErrUnexpectedEOF, outcomeUnknown},
	{fmt.Errorf("read and not counted: %w", io.ErrUnexpectedEOF), outcomeUnknown},
	{net.ErrClosed, outcomeUnknown},
	{&net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}, outcomeUnknown},
	{&net.OpError{Op: "write", Net: "tcp", Err: errors.New("broken pipe")}, outcomeUnknown},
	{context.DeadlineExceeded, outcomeUnknown},
	{context.Canceled, outcomeUnknown},
	{errors.New("redis: can't parse reply"), outcomeUnknown},
}

func TestWhatIsKnownOfACallThatFailed(t *testing.T) {
	for _, tc := range failures {
		if got := failureOf(tc.err); got != tc.want {
			t.Errorf("%v: got %v, want %v", tc.err, got, tc.want)
		}
		if again := tc.want == refusedWhole || tc.want == outcomeUnknown; Infrastructure(tc.err) != again ||
			MaybeDone(tc.err) != (tc.want == outcomeUnknown) || PassesBy(tc.err) != (tc.want == refusedWhole) {
			t.Errorf("%v: its predicates differ from %v", tc.err, tc.want)
		}
	}
}

func TestALimitOfOursIsASilentServerAndNotACallerThatGaveUp(t *testing.T) {
	s := &Server{opt: Options{URL: "redis://127.0.0.1:1"}}
	waitsForAConnection := func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	}
	if err := s.Fault("read", Patiently(t.Context(), time.Millisecond, Infrastructure, waitsForAConnection)); !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("after our limit: %v", err)
	}
	hurried, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	if err := s.Fault("read", Patiently(hurried, time.Minute, Infrastructure, waitsForAConnection)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("after the caller's deadline: %v", err)
	}
}

func (f failure) String() string {
	return [...]string{"none", "refused for a reason of ours", "refused whole", "outcome unknown"}[f]
}
