// Package jaegertest tests Parley's traces against a real Jaeger. It is a module of its own, since building Jaeger takes minutes and hundreds of other
// modules: make test-jaeger runs it.
package jaegertest
