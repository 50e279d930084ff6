package migrate

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
)

// Tokens is a receiver that also settles and renews the lock tokens of release 0.1. It converts one when it is presented, and not in
// advance, so that an old client can still settle its own.
type Tokens struct {
	broker.Receiver
	Conn *conn.Client
}

func isOldToken(token string) bool { return strings.HasPrefix(token, "p:") }

// split returns the current tokens that a token stands for, at least one.
func (t Tokens) split(ctx context.Context, path, token string) ([]string, error) {
	if !isOldToken(token) {
		return []string{token}, nil
	}
	prefix, _ := t.Conn.Keys().PathPrefix(path)
	tokens, err := t.Conn.RepeatStrings(ctx, "split_token", prefix+"meta", t.Conn.Now(), token)
	if len(tokens) == 0 {
		tokens = []string{token} // the receiver reports the lost lock
	}
	return tokens, err
}

// Renew implements broker.Receiver.
func (t Tokens) Renew(ctx context.Context, path, token string) (until time.Time, err error) {
	tokens, err := t.split(ctx, path, token)
	for i := len(tokens) - 1; i >= 0 && err == nil; i-- {
		until, err = t.Receiver.Renew(ctx, path, tokens[i])
	}
	return until, err
}

// Settle implements broker.Receiver. All messages of an old token get the same verdict.
func (t Tokens) Settle(ctx context.Context, path, token string, s broker.Settlement) (broker.SettleResult, error) {
	tokens, err := t.split(ctx, path, token)
	if err != nil {
		return broker.SettleResult{}, err
	}
	if len(tokens) == 1 {
		return t.Receiver.Settle(ctx, path, tokens[0], s)
	}
	var many []broker.TokenSettlement
	for _, token := range tokens {
		many = append(many, broker.TokenSettlement{Token: token, Settlement: s})
	}
	if len(s.Effects) > 0 { // a rejected effect would roll back one message and commit the others
		return broker.SettleResult{}, broker.ErrInvalid.With("token %s of release 0.1 holds %d messages and cannot be settled with effects: abandon it and receive again", token, len(tokens))
	}
	results, err := t.Receiver.SettleMany(ctx, path, many)
	if err != nil {
		return broker.SettleResult{}, err
	}
	return results[0], results[0].Err
}

// SettleMany implements broker.Receiver.
func (t Tokens) SettleMany(ctx context.Context, path string, many []broker.TokenSettlement) (results []broker.SettleResult, err error) {
	if !slices.ContainsFunc(many, func(s broker.TokenSettlement) bool { return isOldToken(s.Token) }) {
		return t.Receiver.SettleMany(ctx, path, many)
	}
	for _, s := range many {
		result, err := t.Settle(ctx, path, s.Token, s.Settlement)
		if err != nil && result.Err == nil {
			return results, err
		}
		results = append(results, result)
	}
	return results, nil
}
