// Package outbound makes the HTTP calls of handlers and push plugins. It owns the grants, the address guard, the limits of an attempt, the circuit
// breakers, and the decision that a failed attempt is postponed.
//
// A host has one Network. Each plugin has a Client, which all its versions share. Each attempt that calls out has a Session.
//
// A call is made at least once and is never rolled back.
//
// This package is part of Parley's implementation and is not meant for users. Start with package parley.
package outbound
