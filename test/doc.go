// Package test has the tests that use Parley as a whole, through package parley, on real servers. Below it are the chaos scenarios and
// the swarm test, which are programs.
package test
