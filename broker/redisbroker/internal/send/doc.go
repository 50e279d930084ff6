// Package send owns sends from outside of a handler, which are joined and repeated until their fate is known. It may use
// packages effect and catalog and lower layers. It is used by dialog and redisbroker.
package send
