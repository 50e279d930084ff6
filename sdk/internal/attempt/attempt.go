// Package attempt has what package sdk shares about an attempt with the packages that import it.
package attempt

import "sync/atomic"

// Begin is called on the handler's goroutine with the *sdk.Unit of an attempt, and what it returns is called when the handler has returned.
// It is nil in a plugin that imports neither sdk/http nor sdk/sql.
var Begin func(unit any) (end func())

// Announce is called with the *sdk.Unit of each attempt, before Begin. It is nil in a plugin that does not import sdk/otel.
var Announce func(unit any)

// Command is the *sdk.Unit of all goroutines in a WASI command, and nil in a handler.
var Command any

// Dormant counts the goroutines that are known to hold no work of a failed attempt: one for each workflow's function, and one for each sql.DB.
var Dormant atomic.Int32

// Waiting counts the goroutines that wait for an HTTP call.
var Waiting atomic.Int32

// FinishWork returns when the goroutines that the handler or step has started are done or idle. It is nil outside a plugin.
var FinishWork func()
