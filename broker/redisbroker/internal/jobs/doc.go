// Package jobs reads, watches, cancels and retries the jobs of job queues. The scripts that store and settle messages keep their records.
package jobs
