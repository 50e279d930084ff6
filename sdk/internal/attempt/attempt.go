// Package attempt has what package sdk shares about an attempt with the packages that import it.
package attempt

// Begin is called on the handler's goroutine with the *sdk.Unit of an attempt, and what it returns is called when the handler has returned.
// It is nil in a plugin that imports neither sdk/http nor sdk/sql.
var Begin func(unit any) (end func())

// BeforeFirst, unless nil, is called once in a plugin: after every init function, and before the first attempt.
var BeforeFirst func()

// Command is the *sdk.Unit of all goroutines in a WASI command, and nil in a handler.
var Command any

// Latest is the *sdk.Unit of a plugin's latest attempt.
var Latest any
