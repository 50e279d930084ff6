// Package convert turns what the store returns into the results of package api, and settlements into those of the store.
package convert
