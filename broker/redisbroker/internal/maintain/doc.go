// Package maintain owns maintenance: when which queue is looked at, by how many calls at once, and what becomes of a node that
// is away. It may use packages transmit, define and promote and lower layers. It is used by redisbroker, for the role of
// package broker.
package maintain
