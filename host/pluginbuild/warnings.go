package pluginbuild

import "context"

type warningsKey struct{}

// WithWarnings returns a context in which Build and Compile call warn about the files that they pack. CompileAndReport uses its report instead.
func WithWarnings(ctx context.Context, warn func(string, ...any)) context.Context {
	return context.WithValue(ctx, warningsKey{}, warn)
}

func addWarning(ctx context.Context, report *Report, text string) {
	warn, isWanted := ctx.Value(warningsKey{}).(func(string, ...any))
	switch {
	case text == "":
	case report != nil && report.Warning != "":
		report.Warning += "; " + text
	case report != nil:
		report.Warning = text
	case isWanted:
		warn(text)
	}
}
