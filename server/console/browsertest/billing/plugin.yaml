name: billing
capabilities: [http, secret:API_KEY]
