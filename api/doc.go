// Package api defines the requests, results and errors of packages client and admin.
//
// Every front end uses these types: the command line prints results as JSON, and the HTTP API derives its OpenAPI document from them.
// JSON field names are stable across releases. A result that summarizes a broker value also carries that value, in a field that JSON omits.
package api
