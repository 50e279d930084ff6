// Package meter rewrites a WebAssembly module so that it counts its own work and calls its host back every so many units of it. The host can
// then stop the guest at any moment, whatever the guest does, at a few percent of its speed.
//
// It defines the prices of instructions and the form of the rewritten module. It only transforms bytes, and depends on no runtime. Package guest
// calls it: once to rewrite a module, and a [Meter] for each instance.
//
// docs/internals/metering.md describes the method, the cost table and the limits; this comment is the contract for the embedder.
//
// # What the rewritten module has in addition
//
//   - One exported global, mutable i64, initial value 0, named [CounterExport]: the units left before the guest calls back.
//   - One imported function [CheckpointModule].[CheckpointName] of type () -> (), the last of the imports.
//   - Where there was a start function, the exported function [StartExport] in its place.
//
// The names lie in a reserved space: a module that uses an import module or export name "__rt" or "__rt.…" is rejected, and so is every index
// that is valid only after the rewriting. A guest can therefore neither read nor write its counter.
//
// # What the embedder does
//
// Before every call from the host into the guest it sets the counter to what [Meter.Begin] returns; after the call it reads the counter and
// [Meter.Used] says how many units were used. A call of the guest from within a host function that the guest called (a nested call) shares the
// counter: no second Begin.
//
// The guest subtracts the cost of each stretch of code on entering it and, when the counter has become negative, calls the checkpoint before
// running that stretch. The checkpoint function reads the counter of the calling instance, passes it to [Meter.Checkpoint] and then either
//
//   - stores the returned value, which is never negative, in the counter and returns: the guest runs on; or
//   - panics with the error that it got, or with a reason of its own such as [ErrDeadlineExceeded]. Runtimes on Go, wazero among them, recover
//     the panic of a host function and return it from the outermost call, wrapped so that errors.Is finds it. The counter stays negative.
//     The instance must do no more work: it was left in the middle of its work, with locks held and its own stack pointer moved.
//
// A start function becomes the export [StartExport], to be called before all others: it needs a counter as they do.
//
// # Charging host calls
//
// Each call of an imported function costs a fixed 500 units, also when it is made through a table. A host function whose work depends on its
// arguments (bytes copied, say) adds to that by lowering the counter before it returns: counter = counter - units. Nothing else is needed: the
// guest notices at its next check. The counter may become as negative as it likes.
//
// # What this cannot stop
//
// A host function that blocks: it must honour its context itself. One single memory.grow, table.grow or other instruction on tables, which runs
// to its end: bound the memory ([Module.Memories] says what a module asks for) and the tables ([Options.TableElements]).
package meter
