// Command swarm searches for lost, doubled and stranded work. Each seed draws a plan: servers, settings, programs, operator actions and faults.
// The plan runs on real servers, and a checker compares what happened with the programs and with what the clients were told.
//
//	go run ./test/swarm -seeds 1-200
//	go run ./test/swarm -seeds 7 -plan
//	go run ./test/swarm -seeds 1-20 -with workflows,database -without cluster
//
// See docs/internals/fault-tests.md.
package main
