// Package clients tests the Node and Python clients in the folder clients.
//
// TestWireTypes generates their wire types and error codes from the OpenAPI document and the error reference, and needs only Go. After a change to
// either, run make reference.
//
// The tests with the build tag clients run one list of scenarios against a real host for Node, Python and Python's asyncio. Each has a driver: a
// program that uses the package as installed from its built file, and takes its orders as lines of JSON. Run them with make test-clients.
package clients
