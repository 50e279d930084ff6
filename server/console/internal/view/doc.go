// Package view turns results into what the console's templates draw: formatted values, bodies, diffs, charts, waterfalls and the map.
// It knows nothing of requests, users or Redis.
package view
