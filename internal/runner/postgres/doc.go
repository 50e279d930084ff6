// Package postgres commits a handler's SQL and its message together, and relays an application's outbox.
//
// The commit in PostgreSQL decides, and Redis follows. An [Inbox] claims each message in the handler's transaction and stores the broker
// effects there as a receipt. A [Database] applies the receipts that no host did, deletes old ones, and relays the outbox.
// docs/internals/receipts.md explains the protocol.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package postgres
