// Package grafanatest has no code: its test reads the dashboards with Grafana's Foundation SDK. It is a module of its own, so that the product does not
// depend on that.
package grafanatest
