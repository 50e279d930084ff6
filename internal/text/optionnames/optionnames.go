// Package optionnames rewords the errors of connecting to Redis for Go programs, which set options instead of flags.
package optionnames

import (
	"strings"

	"parley/internal/model/convert"
)

// optionNames turns the connection flags of the command line into the fields of client.Options.
var optionNames = strings.NewReplacer(
	"--redis-ca", "Credentials.CA", "--redis-cert", "Credentials.Cert", "--redis-key", "Credentials.Key", "--redis-server-name", "Credentials.ServerName",
	"--redis-sentinel-user", "Credentials.SentinelUser", "PARLEY_REDIS_SENTINEL_PASSWORD", "Credentials.SentinelPassword",
	"pass --allow-eviction", "set Options.AllowEviction",
)

// openError is an error whose remedy is an option.
type openError struct{ error }

func (e openError) Error() string { return optionNames.Replace(e.WithFlags()) }

func (e openError) Unwrap() error { return e.error }

// WithFlags is the text for the command line, which convert.Error asks for.
func (e openError) WithFlags() string { return convert.Error(e.error).Message }

// Reword returns err with the names of options in place of flags.
func Reword(err error) error {
	if err == nil {
		return nil
	}
	if named := (openError{err}); named.Error() != named.WithFlags() {
		return named
	}
	return err
}
