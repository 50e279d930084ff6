// Package cases runs the cases of a plugin: files that say which messages come,
// in which state, at what time, and what the handler must make of them.
//
// [Load] reads a file as strictly as the configuration file is read. A [Runner]
// runs its cases in the sandbox that serve has, with a broker that agrees to all
// that a real one could store, unless a case has it refuse; with a clock that only
// the case moves, and with the same random numbers each time. What differs from
// what a case wants is a [Difference], which names the field and the line.
// [File.Update] writes into the file what happened instead.
//
// The package owns the format, which docs/reference/plugin-tests.md explains. It reads the files of
// cases and the bodies that they name, and writes nothing but what Update returns.
// The commands plugin test and plugin replay call it.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package cases
