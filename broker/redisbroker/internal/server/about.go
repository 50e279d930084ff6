package server

import (
	"cmp"
	"context"

	"parley/broker"
)

// Log writes a warning through Options.Log.
func (s *Server) Log(msg string, args ...any) {
	if s.opt.Log != nil {
		s.opt.Log(msg, args...)
	}
}

// ClientName is what this client is called in CLIENT LIST and in events.
func (s *Server) ClientName() string { return s.opt.ClientName }

// Actor is who is recorded as having made a call: the actor of ctx, or else this client.
func (s *Server) Actor(ctx context.Context) string {
	return cmp.Or(broker.Actor(ctx), s.opt.ClientName)
}

// URL returns the server's URL without credentials.
func (s *Server) URL() string { return redact(s.opt.URL) }

// Namespace returns the namespace.
func (s *Server) Namespace() string { return string(s.ns) }

// Direct returns the script flag that says whether a script may write into other queues.
func (s *Server) Direct() string {
	if s.sharded {
		return ""
	}
	return "d"
}

// Embedded reports whether the server is the in-process one, which persists nothing.
func (s *Server) Embedded() bool { return s.opt.Embedded }

// Emulated reports whether the server is an embedded one, of this process or of another.
func (s *Server) Emulated() bool { return s.opt.Embedded || s.emulated.Load() }
