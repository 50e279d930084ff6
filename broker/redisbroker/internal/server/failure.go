package server

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/internal/system/sleep"
)

// failure classifies a failed call.
type failure uint8

const (
	// noFailure: there is no error.
	noFailure failure = iota
	// refusedForUs: a permanent error; retrying does not help.
	refusedForUs
	// refusedWhole: a transient error, and nothing was executed; the call may be retried unchanged.
	refusedWhole
	// outcomeUnknown: the call may have been executed.
	outcomeUnknown
)

// passing are the transient error codes with which a server rejects a command before executing any of it. A script that
// has already written never fails with one of them.
var passing = map[string]bool{
	"BUSY": true, "NOREPLICAS": true, "MISCONF": true, "LOADING": true, "READONLY": true, "CLUSTERDOWN": true, "TRYAGAIN": true,
	"MASTERDOWN": true, "MOVED": true, "ASK": true,
}

// failureOf classifies the error of a call.
func failureOf(err error) failure {
	var answer redis.Error
	var dial *net.OpError
	switch {
	case err == nil:
		return noFailure
	case errors.As(err, new(*broker.Error)), errors.Is(err, redis.ErrClosed):
		return refusedForUs
	case errors.As(err, &answer):
		if passes(answer.Error()) {
			return refusedWhole
		}
		return refusedForUs
	case errors.Is(err, context.Canceled):
		return outcomeUnknown
	case errors.As(err, &dial) && dial.Op == "dial", errors.Is(err, redis.ErrPoolTimeout), errors.Is(err, errStale):
		return refusedWhole // no connection: it was never sent
	}
	return outcomeUnknown
}

// passes reports whether a server error is transient: it has a code in passing, or says that the server accepts no clients now.
// Rejected credentials count too, because a host rereads its password file and a commit must wait for that.
func passes(answer string) bool {
	return passing[codeOf(answer)] || strings.HasPrefix(answer, "ERR max number of clients") || badCredentials.MatchString(answer)
}

// codeOf returns the code of a server error. Some proxies, and older servers inside scripts, prefix it with ERR, and a transaction
// with EXECABORT; then it returns the first transient code in the text.
func codeOf(answer string) string {
	code, rest, _ := strings.Cut(answer, " ")
	if code != "ERR" && code != "EXECABORT" {
		return code
	}
	for word := range strings.FieldsSeq(rest) {
		if word = strings.ToUpper(strings.Trim(word, "-:,.")); passing[word] {
			return word
		}
	}
	if strings.Contains(strings.ToLower(rest), "read only replica") {
		return "READONLY"
	}
	return code
}

// HasCode reports whether the server answered with that code.
func HasCode(err error, code string) bool {
	var answer redis.Error
	return errors.As(err, &answer) && codeOf(answer.Error()) == code
}

// MaybeDone reports whether a call that failed may have been done.
func MaybeDone(err error) bool { return failureOf(err) == outcomeUnknown }

// PassesBy reports whether a call failed with a transient error and executed nothing.
func PassesBy(err error) bool { return failureOf(err) == refusedWhole }

// Infrastructure reports whether a call failed because of the server or the network, so that an idempotent one may be retried.
func Infrastructure(err error) bool { return failureOf(err) >= refusedWhole }

// Pauses between tries of a call.
const (
	firstPause = 50 * time.Millisecond
	lastPause  = 500 * time.Millisecond
)

// Pauses is a growing backoff between the tries of one call, so that a struggling server is not hammered.
type Pauses struct{ Tries int }

// Wait waits before the next try, and reports false when ctx ended.
func (p *Pauses) Wait(ctx context.Context) bool {
	p.Tries++
	return sleep.For(ctx, min(time.Duration(p.Tries)*firstPause, lastPause))
}

// Patiently retries call while again accepts its error, until it succeeds or limit has passed.
func Patiently(ctx context.Context, limit time.Duration, again func(error) bool, call func(context.Context) error) error {
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var p Pauses
	for {
		err := call(bounded)
		if again(err) && p.Wait(bounded) {
			continue
		}
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			return os.ErrDeadlineExceeded // as from a socket: the server was silent, and the caller has not given up
		}
		return err
	}
}

// Patience limits a call's retries by the time since its first failure.
type Patience struct {
	Pauses
	until time.Time
}

// More waits before the next try, and reports false when limit has passed or ctx ended.
func (p *Patience) More(ctx context.Context, limit time.Duration) bool {
	now := time.Now()
	if p.until.IsZero() {
		p.until = now.Add(limit)
	}
	return now.Before(p.until) && p.Wait(ctx)
}

// Answered is a server error that arrived nested in another reply.
type Answered string

// Error implements error.
func (a Answered) Error() string { return string(a) }

// RedisError makes it a redis.Error.
func (Answered) RedisError() {}

// IsNil reports whether the server answered that there is nothing.
func IsNil(err error) bool { return errors.Is(err, redis.Nil) }

const (
	dialTimeout = 2 * time.Second
	// CallTimeout is how long the client waits for an answer.
	CallTimeout = 5 * time.Second
	// LookTimeout is the timeout of a read that a running handler waits for.
	LookTimeout = time.Second
	// MaxCallTries is how often an unanswered call is tried.
	MaxCallTries = 3
)
