name: mail
capabilities: [clock, random, http, secret:MAIL_TOKEN, queue:sent]
config:
  api: {default: "https://api.resend.com"}
