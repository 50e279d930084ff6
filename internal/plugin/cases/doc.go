// Package cases runs a plugin's test cases: files that list the incoming messages, the state and the time, and the
// handler's expected results.
//
// [Load] reads a file as strictly as the config file. A [Runner] runs its cases in the same sandbox as serve, with a
// fake broker that accepts whatever a real one could store unless the case tells it to reject, a clock that only the
// case advances, and fixed random numbers. Each mismatch is a [Difference], which names the field and the line.
// [File.Update] replaces the expected results with the actual ones.
//
// docs/reference/plugin-tests.md describes the format. The package reads case files and the bodies that they name, and
// writes nothing; Update returns the new text. The commands plugin test and plugin replay call it.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package cases
