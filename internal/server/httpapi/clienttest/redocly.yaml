extends: [recommended-strict]
telemetry: off
rules:
  info-license: off # the document is served by each host, and is not published under a licence of its own
  info-license-strict: off
