// Package maintain schedules maintenance: when each queue is checked, with how much concurrency, and how unreachable nodes are
// handled. It may use packages transmit, define and promote and lower layers. It is used by redisbroker, to implement
// model.Maintainer.
package maintain
