// Package schedule stores the schedules that are set at run time. A change is one atomic write to the namespace's registry, which marks the
// name as pending, followed by writes to the queues, which may be in other hash slots. Anybody can complete a pending change: each write to
// a queue carries the registry's revision, so a slow client cannot undo a newer one.
package schedule
