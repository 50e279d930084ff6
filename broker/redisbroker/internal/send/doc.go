// Package send implements sends from outside a handler. It batches them and retries until their outcome is known. It may
// use packages effect and catalog and lower layers. It is used by dialog and redisbroker.
package send
