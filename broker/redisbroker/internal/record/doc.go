// Package record encodes and decodes the values that a queue's Redis keys hold. It is the only Go code that knows these formats; the scripts have
// their own copy in scripts/lib and scripts/lazy, and a test checks that the two agree. docs/internals/redis.md explains every field.
//
// It has no connection, directory or clock. It may use package broker, whose messages and settings it reads and writes. All code in redisbroker that
// parses a stored value calls it.
package record
