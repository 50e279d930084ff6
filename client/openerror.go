package client

import (
	"strings"

	"parley/api"
)

// optionNames turns the connection flags of the command line into the fields of Options.
var optionNames = strings.NewReplacer(
	"--redis-ca", "Credentials.CA", "--redis-cert", "Credentials.Cert", "--redis-key", "Credentials.Key", "--redis-server-name", "Credentials.ServerName",
	"--redis-sentinel-user", "Credentials.SentinelUser", "PARLEY_REDIS_SENTINEL_PASSWORD", "Credentials.SentinelPassword",
	"pass --allow-eviction", "set Options.AllowEviction",
)

// openError is an error of Open whose remedy is an option.
type openError struct{ error }

func (e openError) Error() string { return optionNames.Replace(e.WithFlags()) }

func (e openError) Unwrap() error { return e.error }

// WithFlags is the text for the command line, which api.NewError asks for.
func (e openError) WithFlags() string { return api.NewError(e.error).Message }

// namingOptions returns err with the names of options in place of flags.
func namingOptions(err error) error {
	if named := (openError{err}); named.Error() != named.WithFlags() {
		return named
	}
	return err
}
