// Package transmit owns the way of a message between queues that no script can reach together. It may use packages define,
// turn, dialog and catalog and lower layers. It is used by maintain.
package transmit
