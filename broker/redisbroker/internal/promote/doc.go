// Package promote makes due messages deliverable with the due script, and re-arms repeating timers. It may use packages conn
// and catalog and lower layers. It is used by readers, receivers and views, so that they work without a host, and by
// maintenance.
package promote
