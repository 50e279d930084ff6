// Package deployment owns the modules of plugins and the record of which versions run. It may use package wake and lower layers. It is used
// by redisbroker.
package deployment
