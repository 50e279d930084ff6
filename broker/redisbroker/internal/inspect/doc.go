// Package inspect provides views of queues, messages and conversations. Their only side effect is to promote due messages. It may use
// packages promote, catalog and dialog and lower layers. It is used by redisbroker, and the packages that act on what they show.
package inspect
