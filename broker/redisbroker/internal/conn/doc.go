// Package conn owns calls: scripts with their repeats, the clocks of the servers, the wait for replicas. It may use packages
// scripts, server and record and lower layers. It is used by every package above it; nothing else calls a script.
package conn
