// Package console is the web console: it shows what fails and why, and repairs it, through the use cases of package admin.
//
// Pages are rendered on the server, and the URL holds the state of each view. A small script refreshes the regions marked data-live by
// fetching the same URL again. Searches and bulk actions run in the background of this process, and their pages show progress.
// That of a bulk action is in Redis, so any host can show it.
//
// Mount a Handler under any path:
//
//	h, err := console.New(console.Options{Admin: admin.New(c), Prefix: "/parley"})
//	…
//	defer h.Close()
//	mux.Handle("/parley/", h)
package console
