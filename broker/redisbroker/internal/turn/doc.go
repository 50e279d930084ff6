// Package turn implements turns: single calls that settle a reader's finished units and deliver the next ones. Requests and
// replies are values, with a shared layout for all scripts; receivers with lock tokens use them too. It may use packages
// effect, promote and catalog, and lower layers. It is used by redisbroker.
package turn
