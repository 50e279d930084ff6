apiVersion: v2
name: parley
description: Parley hosts with the HTTP API and the console, on a Redis that you provide
type: application
version: 0.11.0
appVersion: "0.11.0" # not a default for image.tag, because no image is published
kubeVersion: ">=1.30.0-0" # the preStop hook sleeps, and the image has no shell to do that
