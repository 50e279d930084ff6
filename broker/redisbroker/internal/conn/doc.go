// Package conn calls scripts with retries, estimates the servers' clocks, and waits for replicas. It may use packages
// scripts, server and record and lower layers. It is used by every package above it; nothing else calls a script.
package conn
