// Package buildinfo identifies the running build.
package buildinfo
