// Package httpapi is the HTTP front end of packages client and admin: /v1 with bearer tokens, /hooks for signed webhooks, and /openapi.json.
//
// A Handler keeps no state, so any number of them can serve one namespace behind a load balancer.
//
// Each route declares the permission that it needs and how a token's scope applies to it. The guard enforces that before the body is read,
// and the OpenAPI document shows it. huma derives the document from the routes' Go types, and validates requests against it.
package httpapi
