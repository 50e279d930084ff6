package remote

import "context"

// adapter connects a field of UseCases to its implementation and to the codec. Go has no variadic type parameters, so each number of arguments and
// results has its own constructor; the context and the error do not count. The compiler checks that both functions have that signature.
type adapter struct {
	setLocal      func()
	setRemote     func(sender)
	newInvocation func() invocation
}

// sender makes a call on a host. It takes pointers to the arguments and to the results.
type sender func(ctx context.Context, arguments []any, results ...any) error

// invocation is a call on this host. Its arguments are set through their pointers, and run sets its results.
type invocation struct {
	arguments, results []any
	run                func(context.Context) error
}

func sendForResult[R any](ctx context.Context, send sender, arguments ...any) (r R, err error) {
	err = send(ctx, arguments, &r)
	return r, err
}

func invocationWithResult[R any](run func(context.Context) (R, error), arguments ...any) invocation {
	var r R
	return invocation{arguments, []any{&r}, func(ctx context.Context) (err error) {
		r, err = run(ctx)
		return err
	}}
}

func in0out1[R any](field *func(context.Context) (R, error), local func(context.Context) (R, error)) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context) (R, error) { return sendForResult[R](ctx, send) }
		},
		newInvocation: func() invocation {
			return invocationWithResult(func(ctx context.Context) (R, error) { return (*field)(ctx) })
		},
	}
}

func in1out0[A any](field *func(context.Context, A) error, local func(context.Context, A) error) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A) error { return send(ctx, []any{&a}) }
		},
		newInvocation: func() invocation {
			var a A
			return invocation{[]any{&a}, nil, func(ctx context.Context) error { return (*field)(ctx, a) }}
		},
	}
}

func in1out1[A, R any](field *func(context.Context, A) (R, error), local func(context.Context, A) (R, error)) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A) (R, error) { return sendForResult[R](ctx, send, &a) }
		},
		newInvocation: func() invocation {
			var a A
			return invocationWithResult(func(ctx context.Context) (R, error) { return (*field)(ctx, a) }, &a)
		},
	}
}

func in1out2[A, R, S any](field *func(context.Context, A) (R, S, error), local func(context.Context, A) (R, S, error)) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A) (r R, s S, err error) {
				err = send(ctx, []any{&a}, &r, &s)
				return r, s, err
			}
		},
		newInvocation: func() invocation {
			var a A
			var r R
			var s S
			return invocation{[]any{&a}, []any{&r, &s}, func(ctx context.Context) (err error) {
				r, s, err = (*field)(ctx, a)
				return err
			}}
		},
	}
}

func in2out0[A, B any](field *func(context.Context, A, B) error, local func(context.Context, A, B) error) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A, b B) error { return send(ctx, []any{&a, &b}) }
		},
		newInvocation: func() invocation {
			var a A
			var b B
			return invocation{[]any{&a, &b}, nil, func(ctx context.Context) error { return (*field)(ctx, a, b) }}
		},
	}
}

func in2out1[A, B, R any](field *func(context.Context, A, B) (R, error), local func(context.Context, A, B) (R, error)) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A, b B) (R, error) { return sendForResult[R](ctx, send, &a, &b) }
		},
		newInvocation: func() invocation {
			var a A
			var b B
			return invocationWithResult(func(ctx context.Context) (R, error) { return (*field)(ctx, a, b) }, &a, &b)
		},
	}
}

func in2out2[A, B, R, S any](field *func(context.Context, A, B) (R, S, error), local func(context.Context, A, B) (R, S, error)) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A, b B) (r R, s S, err error) {
				err = send(ctx, []any{&a, &b}, &r, &s)
				return r, s, err
			}
		},
		newInvocation: func() invocation {
			var a A
			var b B
			var r R
			var s S
			return invocation{[]any{&a, &b}, []any{&r, &s}, func(ctx context.Context) (err error) {
				r, s, err = (*field)(ctx, a, b)
				return err
			}}
		},
	}
}

func in3out0[A, B, C any](field *func(context.Context, A, B, C) error, local func(context.Context, A, B, C) error) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A, b B, c C) error { return send(ctx, []any{&a, &b, &c}) }
		},
		newInvocation: func() invocation {
			var a A
			var b B
			var c C
			return invocation{[]any{&a, &b, &c}, nil, func(ctx context.Context) error { return (*field)(ctx, a, b, c) }}
		},
	}
}

func in3out1[A, B, C, R any](field *func(context.Context, A, B, C) (R, error), local func(context.Context, A, B, C) (R, error)) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A, b B, c C) (R, error) { return sendForResult[R](ctx, send, &a, &b, &c) }
		},
		newInvocation: func() invocation {
			var a A
			var b B
			var c C
			return invocationWithResult(func(ctx context.Context) (R, error) { return (*field)(ctx, a, b, c) }, &a, &b, &c)
		},
	}
}

func in4out1[A, B, C, D, R any](field *func(context.Context, A, B, C, D) (R, error), local func(context.Context, A, B, C, D) (R, error)) adapter {
	return adapter{
		setLocal: func() { *field = local },
		setRemote: func(send sender) {
			*field = func(ctx context.Context, a A, b B, c C, d D) (R, error) {
				return sendForResult[R](ctx, send, &a, &b, &c, &d)
			}
		},
		newInvocation: func() invocation {
			var a A
			var b B
			var c C
			var d D
			return invocationWithResult(func(ctx context.Context) (R, error) { return (*field)(ctx, a, b, c, d) }, &a, &b, &c, &d)
		},
	}
}
