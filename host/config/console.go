package config

// Console configures the web console, which is served on the API's listener.
type Console struct {
	Enabled      *Switch  `yaml:"enabled"` // nil: on
	TraceURL     string   `yaml:"trace_url"`
	AllowedHosts []string `yaml:"allowed_hosts"`
}
