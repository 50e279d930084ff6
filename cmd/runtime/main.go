// Command runtime is parley under its original path. Install ./cmd/parley to get the real name.
package main

import "parley/cmd/internal/cli"

// Set by the linker; see the Makefile.
var stamped, stampedCommit string

func main() { cli.Main(stamped, stampedCommit) }
