// Package jobs reads, watches, cancels and retries the jobs of job queues. Job records are updated by the scripts that store and settle messages.
package jobs
