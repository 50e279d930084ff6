// Package broker defines Parley's core types and storage-independent rules.
//
// It holds the types that every other package uses (Message, Unit, Effect, Settlement, QueueSettings), the errors with
// their numbers and exit codes, the paths of sub-queues, and the decisions that need no store: the order inside a
// conversation, what a rollback leads to, which names are legal, which direction a contract allows. It imports the
// standard library only.
//
// A broker's API is split into small interfaces (Sender, Reader, Receiver, Dialogs, Admin and so on). Package
// broker/redisbroker implements them on Redis Streams. A caller depends only on the interface it needs.
//
// Vocabulary. A queue holds messages. A plain message belongs to no group; a message with a session id belongs to the
// session's conversation group; a dialog message belongs to a conversation, which belongs to a conversation group. An
// endpoint is one side of a conversation. A unit of work is one delivery attempt: the messages of one group, the
// handler's run, and every effect it staged; it commits or rolls back as a whole.
package broker
