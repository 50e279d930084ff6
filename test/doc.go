// Package test has the tests that use Parley as a whole, through package parley, on real servers.
package test
