// Package journal is the stored history of a workflow: its entries and pages, the position that goes with each commit, and what follows from
// them alone, such as the open calls, idempotency keys, the timeline and the history of a rerun. It runs no code and imports nothing of the engine.
package journal
