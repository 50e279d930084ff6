// Package abi is version 1 of the contract between a handler module and its host, as Go constants: the import module, the exports, the
// numbers of fields and results, and the functions with their parameters. docs/reference/abi.md explains each of them.
//
// Numbers and names never change their meaning; later versions of Parley add new ones.
//
// The package imports nothing. The SDK and package host/guest both use it.
package abi

// Names of the import module and of the exports.
const (
	Module     = "parley_v1"       // import module of every function of the table
	Handle     = "parley_handle"   // exported function () -> i32 that handles one unit of work
	Memory     = "memory"          // exported linear memory that all pointers point into
	Initialize = "_initialize"     // optional export, called once before the first parley_handle
	Check      = "parley_check"    // optional export, called after _initialize; it traps if the module can handle no message
	Stack      = "parley_stack"    // optional export of an interpreter, called after a stop at a limit; it passes its script's stack to fail
	Snapshot   = "parley_snapshot" // optional export, called after a trial start; it returns 0 if the state is not fit to be copied
	Resume     = "parley_resume"   // optional export, called in place of the start of an instance that is restored from a snapshot
	Start      = "_start"          // export of a WASI command, the handler form without any import of ours
)

// Results of parley_handle. Any other number is a rollback.
const (
	Commit     int32 = 0 // do everything that was staged and consume the messages
	Rollback   int32 = 1 // undo everything and count a failure; fail gives the text, retry_after the pause
	DeadLetter int32 = 2 // move the messages to the dead-letter queue; dead_letter gives reason and description
)

// Text fields of a message, for message_field.
const (
	FieldMessageID    uint32 = 1  // message id
	FieldSessionID    uint32 = 2  // session id; empty without a session
	FieldType         uint32 = 3  // message type name
	FieldConversation uint32 = 4  // conversation handle; empty for a plain message
	FieldGroup        uint32 = 5  // conversation group id; empty for a plain message
	FieldService      uint32 = 6  // service the message is to; empty for a plain message
	FieldFarService   uint32 = 7  // service at the other end; empty for a plain message
	FieldContract     uint32 = 8  // contract of the conversation; empty for a plain message
	FieldValidation   uint32 = 9  // "N", "E" or "X"
	FieldKind         uint32 = 10 // "S" application, "D" EndDialog, "E" Error, "T" DialogTimer
	FieldQueue        uint32 = 11 // queue the message was received from, or is on
	FieldStatus       uint32 = 12 // where it is: locked for the messages of the unit; see docs/reference/abi.md
	FieldUID          uint32 = 13 // identifies the message across retries, forwarding and resubmits
)

// Parts of an HTTP call, for http_read.
const (
	PartHeaders  uint32 = 0 // the response headers, as a property list whose names may repeat
	PartBody     uint32 = 1 // the response body
	PartError    uint32 = 2 // why the call failed
	PartChunk    uint32 = 3 // the next bytes of the response body; reading it makes the call stream
	PartLimit    uint32 = 4 // the key of the limit that made the call fail, such as LimitOpen
	PartTrailers uint32 = 5 // the response trailers, like PartHeaders
	PartEncoded  uint32 = 6 // the headers that decompression removed, like PartHeaders
)

// Pseudo-headers of http_start, for a request body that is written in pieces. Their values are decimal.
const (
	HeaderUpload = ":upload" // opens a call whose body of this length follows; -1: unknown
	HeaderWrite  = ":write"  // adds the body to that of this call; an empty one ends it
	HeaderWait   = ":wait"   // how many milliseconds a write may wait for room
)

// Pseudo-headers of http_start that act on an open call. Their values are decimal.
const (
	HeaderCall    = ":call"    // the number of that call
	HeaderTimeout = ":timeout" // the guest's own timeout in milliseconds, to which a default one grows
	HeaderFlush   = ":flush"   // sends an upload before its body is complete; 1: with Expect: 100-continue
)

// ConfigMemory is the key for which config returns limits.memory, as a decimal number of bytes.
const ConfigMemory = ":memory"

// LimitOpen is the PartLimit of a call that can start once another one is closed.
const LimitOpen = "http_open"

// Standard properties: well-known headers set by the sender, empty if unset. For message_field and send_field.
const (
	FieldContentType      uint32 = 20 // what the body is, such as application/json
	FieldCorrelationID    uint32 = 21 // what the message belongs to: of an answer, the id of the question
	FieldPartitionKey     uint32 = 22 // for other systems
	FieldReplyTo          uint32 = 23 // where answers are wanted, such as the name of a queue
	FieldReplyToSessionID uint32 = 24 // session of the answers
	FieldSubject          uint32 = 25 // what the message is about
	FieldTo               uint32 = 26 // whom it is for
)

// Numbers of a message, for message_number.
const (
	NumberSequence        uint32 = 1  // sequence number of the queue
	NumberMessageSequence uint32 = 2  // place in the conversation from 0; -1 for a plain message
	NumberPriority        uint32 = 3  // 1 (low) to 10 (high)
	NumberEnqueued        uint32 = 4  // when it was accepted, Unix milliseconds
	NumberExpires         uint32 = 5  // when it expires, Unix milliseconds; 0: never
	NumberDeliveryCount   uint32 = 6  // failed deliveries so far
	NumberAttempt         uint32 = 7  // number of this attempt at the unit of work, from 1
	NumberRollbacks       uint32 = 8  // consecutive rollbacks, which poison handling counts
	NumberRetained        uint32 = 9  // of a row of dialog_retained: 0 received, 1 not consumed yet, 3 sent; 1 for any other message
	NumberDelivery        uint32 = 10 // number of this delivery, from 1, as receivers see it; of a message that was looked at its failed deliveries
)

// Types of properties, for message_property_type and send_property. The text of each is as docs/reference/abi.md says.
const (
	PropertyText    uint32 = 0 // a text, or bytes
	PropertyInteger uint32 = 1 // an integer of 64 bits
	PropertyFloat   uint32 = 2 // a float of 64 bits, neither infinite nor NaN
	PropertyBoolean uint32 = 3 // true or false
	PropertyTime    uint32 = 4 // an instant by RFC 3339
)

// FirstSeen is the number of the first message that queue_peek or dialog_retained found: they are read by the same functions
// as the messages of the unit, whose numbers start at 0.
const FirstSeen uint32 = 1 << 30

// Levels of log, the numbers of Go's slog.
const (
	LevelDebug int32 = -4
	LevelInfo  int32 = 0
	LevelWarn  int32 = 4
	LevelError int32 = 8
)
