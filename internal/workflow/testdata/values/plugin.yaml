name: values
capabilities: [clock, random, http, secret:KEY, queue:kids, queue:out]
