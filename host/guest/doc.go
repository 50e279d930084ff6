// Package guest runs plugins. It owns the host side of ABI v1 (docs/reference/abi.md), the instances of a module, and every limit of what a handler may use; it
// alone imports wazero.
//
// A program that embeds a host needs only [CompileInChildProcesses]; the other names are for Parley's own packages, and may change.
//
// It calls the broker only through the interfaces that its caller gives it. The command loads plugins with Load and gives them to a host.Host, which runs them
// as a host.Runner.
//
// Load checks a module, rewrites it so that it counts its own work (package meter), compiles it and returns a Plugin. The host stages everything that a handler
// asks for and hands it back in the Settlement, so nothing that a guest does has an effect by itself.
//
// # Parts
//
//	load, check, program           from the bytes of a module to its data, files and code
//	code, shared                   compiled code, which modules share
//	cache, prune                   compiled code on disk
//	budget, budgetwait, keep       the memory of all plugins together
//	compile, compilelimits, child  where a module is compiled, and within which limits
//	passive                        data that is kept out of the compiled code
//	plugin, pool, instance         the instances that run attempts
//	attempt, functions, errno      the host functions of the ABI
//	capability, secret             what a plugin may do, and secret redaction
//	wasi, command                  the part of WASI that guests need, and plugins that are commands
//	files, wasifiles, wasienviron  packed files and /tmp; arguments and variables
//	bound, processors, memory      limits of work, time, call stack and memory
//	output, logsink, capture       what a guest prints and logs
//	outcome                        how an attempt ended, as a Settlement
//
// # Instances
//
// A Plugin keeps a pool of instances, from none to as many as run at once. An instance that committed is used again; after a rollback, a trap, a stop or an
// exit it is closed, so that the memory a failed attempt wrote is never seen by the next. WASI commands get a fresh instance for each message.
//
// # Bounds
//
// Plugins with the same code share a wazero.Runtime, so limits belong to instances. Work and time are bounded by the meter's
// checkpoint, memory by an allocator that refuses to grow, everything else (host calls, effects, output) by counting. No timer and no goroutine is started for
// an attempt.
package guest
