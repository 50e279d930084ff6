// Package model has what the store, the hosts and the use cases share, and users do not need: the reader's protocol (Reader, Unit, Effect,
// Settlement), reports, deployments and limits, and the rules that need no store, such as what a rollback leads to and which names are legal.
//
// The store's API is split into small interfaces, so that a caller depends only on what it needs. Package broker/redisbroker implements them.
//
// A unit of work is one delivery attempt: the messages of one group, the handler's run, and every effect that it staged. It commits or rolls
// back as a whole.
package model
