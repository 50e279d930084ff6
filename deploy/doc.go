// Package deploy holds what runs a host in production: an image (Dockerfile), a systemd service (parley.service), a Helm chart (helm) and
// a Compose file (compose). docs/operations/deploy.md tells how they are used.
//
// It is a module of its own, for its tests: they follow the Dockerfile without Docker, unpack the image and run it.
package deploy
