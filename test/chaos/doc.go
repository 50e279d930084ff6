// Command chaos loads real hosts with numbered conversations while one thing after the other goes wrong around them, and proves that no
// message was lost, doubled, handled out of its order or left behind.
//
//	go run ./test/chaos                     every scenario, 40 s each, as a table
//	go run ./test/chaos -for 5s -only cut   those whose names hold "cut", 5 s each
//	go run ./test/chaos -list               their names
//	go run ./test/chaos -plain              with only plain messages, which are delivered as ranges
//
// Each scenario has a server, two hosts as processes of the released command, and producers. The plugin ledger (testdata/ledger) keeps in the
// state of each conversation which number comes next, and tells the queue done of every message in the same transaction, so what
// the plugin saw and what it did are both checked. A scenario fails when a message is lost that Redis still had, when one is
// doubled, out of order, or left behind a minute after the last fault, when a queue goes OFF, when a message is dead-lettered, when
// audit finds a difference, or when it injected no fault. The exit code is 1 then.
//
// Jobs, workflows and combinations of settings are left to the command swarm, in the folder of that name.
package main
