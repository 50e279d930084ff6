// Package citest tests the step runner of .ci, since a fault in it could turn a red run green.
package citest
