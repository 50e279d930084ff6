//go:build ignore

package main

import "parley/broker"

// The reader's protocol before 0.11. A build has this file or its twin.
type (
	Reader         = broker.Reader
	Unit           = broker.Unit
	TurnRequest    = broker.TurnRequest
	Settlement     = broker.Settlement
	ReceiveOptions = broker.ReceiveOptions
	ReaderOptions  = broker.ReaderOptions
)

const VerdictCommit = broker.VerdictCommit
