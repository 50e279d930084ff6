//go:build libxml2

package validate

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"
)

// patient lets callers stop waiting for a check that cannot be cancelled. The check runs to its end and keeps its slot, so the checks
// of one grammar never use more than half of the processors. A body whose check takes longer than limit is rejected.
func patient(check func(body []byte) *Error, limit time.Duration) checkFunc {
	slots := make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))
	tooLong := &Error{Kind: ValidXML, Reason: fmt.Sprintf("the check was given up after %v: values match patterns of the schema in too many ways", limit)}
	return func(ctx context.Context, body []byte) error {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return ctx.Err()
		}
		ctx, cancel := context.WithTimeoutCause(ctx, limit, tooLong)
		defer cancel()
		result := make(chan *Error, 1)
		body = bytes.Clone(body) // the caller may modify its own copy once it stops waiting
		go func() {
			defer func() { <-slots }()
			result <- check(body)
		}()
		select {
		case failed := <-result:
			if failed != nil {
				return failed
			}
			return nil
		case <-ctx.Done():
			return gaveUp(ctx)
		}
	}
}

// gaveUp returns why ctx ended: an *Error if the body and schema exceeded the time limit.
func gaveUp(ctx context.Context) error {
	var tooLong *Error
	if errors.As(context.Cause(ctx), &tooLong) {
		return tooLong
	}
	return ctx.Err()
}
