// Command parley runs WebAssembly handlers on Redis queues, and operates those queues.
package main

import "parley/cmd/internal/cli"

// Set by the linker; see the Makefile.
var stamped, stampedCommit string

func main() { cli.Main(stamped, stampedCommit) }
