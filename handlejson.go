package parley

import "context"

// HandleJSON is [Server.HandleFunc] for a handler that takes the body decoded into a T, as by [native.Message.JSON]. A body that does not decode is
// dead-lettered with the reason MalformedJSON, because a retry would not help.
//
// The system messages of a dialog have no JSON body, and reach f with the zero T. The handler of a service must check m.Kind.
func HandleJSON[T any](s *Server, queue string, f func(ctx context.Context, m *Message, body T) error, options ...HandlerOption) {
	if f == nil {
		s.Handle(queue, nil, options...) // Start reports it
		return
	}
	s.HandleFunc(queue, func(ctx context.Context, m *Message) error {
		var body T
		if m.Kind == Application {
			if err := m.JSON(&body); err != nil {
				return DeadLetter("MalformedJSON", err.Error())
			}
		}
		return f(ctx, m, body)
	}, options...)
}
