// Package inspect owns views of queues, messages and conversations. They change nothing but what is due. It may use packages
// promote, catalog and dialog and lower layers. It is used by redisbroker, and the packages that act on what they show.
package inspect
