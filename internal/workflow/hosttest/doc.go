// Package hosttest tests the workflow engine on running hosts. Beside the engine's own tests, these would make go test compile
// every package that imports the engine a second time.
package hosttest
