// Package filter decides which messages a subscription gets, and what its rules change in them.
//
// A rule is a Filter and, if it has one, an Action. A Filter is an SQL condition (CompileSQL), a set of values that must all be equal
// (CompileCorrelation), or Everything. An SQL condition and an action may also read a JSON body (Message.SetBody). Route applies the rules of a subscription to a message.
//
// A condition has three verdicts. A property that a message does not have makes any expression that uses it Unknown, and only True selects a message:
// color <> 'red' does not select one without a color. An evaluation error, such as an unknown system property, is a Failure, whose Reason becomes the
// dead-letter reason. docs/reference/filters.md has the grammar and the types, for those who write rules.
//
// Filters, actions and rules do not change once they are compiled, so any number of goroutines may use one. A message is prepared once, as a Message,
// and then passed to every rule; evaluation allocates nothing as long as nothing fails.
//
// The package defines the semantics of rules. It reads no clock and no store: brokers call it.
package filter
