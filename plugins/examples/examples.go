// Package examples holds the source of example plugins and the webhook bodies one of them is tried with, so that the demo
// needs nothing but its binary and the Go toolchain.
package examples

import "embed"

// Files is the source of the plugins inventory and github-triage, and testdata of the latter.
//
//go:embed inventory/main.go github-triage/main.go github-triage/testdata/*.json
var Files embed.FS

// Sources is Files without the webhook bodies. A program that uses only Sources and WebhookArchive does not link those 3 MB.
//
//go:embed inventory/main.go github-triage/main.go
var Sources embed.FS

// WebhookArchive is a gzip-compressed tar archive of github-triage/testdata/*.json.
// After changing these files, run go test ./plugins/examples -update.
//
//go:embed webhooks.tar.gz
var WebhookArchive []byte

// Shops has the folders shop and shop-go, which parley init --example writes.
//
//go:embed shop/.env.example shop/*.yaml shop/*.sql shop/package.json shop/tsconfig.json shop/digest shop/shared shop/stock shop/test shop/tools shop/worker
//go:embed shop-go/digest shop-go/stock shop-go/test shop-go/tools shop-go/worker
var Shops embed.FS
