module parley/sdk/http/vendortest

go 1.26.8

require (
	github.com/google/go-github/v74 v74.0.0
	github.com/stripe/stripe-go/v85 v85.2.0
	parley v0.0.0-00010101000000-000000000000
)

require (
	github.com/agnivade/levenshtein v1.2.2 // indirect
	github.com/go-json-experiment/json v1.27.2 // indirect
	github.com/google/go-querystring v1.1.0 // indirect
	github.com/tetratelabs/wazero v1.12.0 // indirect
	golang.org/x/net v0.61.0 // indirect
	golang.org/x/sys v0.49.0 // indirect
	golang.org/x/text v0.44.0 // indirect
)

replace parley => ../../..
