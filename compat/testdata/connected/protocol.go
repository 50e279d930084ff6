package main

import "parley/internal/model"

// The reader's protocol since 0.11. A build has this file or its twin.
type (
	Reader         = model.Reader
	Unit           = model.Unit
	TurnRequest    = model.TurnRequest
	Settlement     = model.Settlement
	ReceiveOptions = model.ReceiveOptions
	ReaderOptions  = model.ReaderOptions
)

const VerdictCommit = model.VerdictCommit
