// Package transmit moves messages between queues that one script cannot reach together. It may use packages define, turn,
// dialog and catalog and lower layers. It is used by maintain.
package transmit
