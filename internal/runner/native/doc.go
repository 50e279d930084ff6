// Package native runs handlers written in Go inside the host's own process, as a [host.Runner] beside WebAssembly plugins.
//
// An attempt is a transaction, exactly as for a plugin. Sends, dialog calls, timers and state changes are staged, and are committed together with the
// consumption of the message when the handler returns nil. An error, a panic or a timeout rolls everything back and counts towards the queue's
// max_delivery and poison rules.
//
// There is no sandbox: no memory or fuel limit, no capabilities, and no way to stop a handler that ignores its context.
//
// Most programs use this package through package parley, which has the same names.
package native
