// Package health answers over HTTP how a host is: to whatever restarts it, sends it work, or measures it.
//
//	/livez    200 as long as the process answers
//	/readyz   200 while messages are handled, else 503 with what is missing
//	/version  which build it is, as JSON
//	/metrics  the page for Prometheus
//
// It listens before the host does anything else, so that a host that compiles long, or waits for Redis, is not taken for a dead one. It knows
// no broker and no host: they tell it how they are.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package health
