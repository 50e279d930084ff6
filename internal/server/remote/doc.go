// Package remote gives the command line its use cases over either of two transports: in its own process, on Redis, or on a host, through
// the HTTP API. A command is written once, against UseCases.
//
// A call is POST /v1/commands/NAME. Its body is one frame with the arguments. The answer is a frame for each call of a callback, empty lines
// that keep the connection open, and a last frame with the results. See frame and encoder for their form.
//
// The protocol is private. It names use cases as the table in operations.go does, and fields by their Go names. Releases only add to
// both, and testdata/wire.txt pins them. A host rejects a field that it does not
// know, and the command line ignores one, so their versions may differ. The host trusts nothing in a request: every use case checks the principal.
package remote
