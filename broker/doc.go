// Package broker has the types that the library shares with its users: messages, the settings of queues and other definitions, and errors.
//
// Compare an error with errors.Is and the Err values. [Explain] splits one into its kind, its detail and its remedy.
//
// A queue holds messages. A plain message belongs to no group, and a message with a session id belongs to its session's conversation group.
// A dialog message belongs to a conversation, which belongs to a conversation group. An endpoint is one side of a conversation.
package broker
