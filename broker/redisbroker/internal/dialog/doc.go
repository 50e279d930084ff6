// Package dialog owns conversations from outside of a handler: begin, send, end, timer, move, and their endpoints. It may use
// packages send and effect and lower layers. It is used by views, maintenance and redisbroker.
package dialog
