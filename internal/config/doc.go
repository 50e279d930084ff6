// Package config reads the one YAML file that serve and apply take.
//
// The file is strict: an unknown key, a key given twice, a value of the wrong kind and a name the broker would reject
// are errors that name the file and the line. [Parse] does all checks that need no broker; [File.Definitions] turns the
// file into what the broker's Apply takes, with every default filled in.
//
// sample.yaml in this folder lists every key with its default; a test reads it.
//
// The package owns the file's keys, their notation (durations, sizes) and their bounds. It reads the file and the
// schemas that the file names, and nothing else: no broker, no environment. The commands serve and apply call it; other
// commands take its notation for their flags.
package config
