# What the handler makes of messages. `parley plugin test .` runs these cases.
cases:
  - name: a greeting
    steps:
      - messages: [{body: Ada}]
        want: {logs: ["info Hello, Ada!"]}

  - name: nobody to greet
    steps:
      - messages: [{body: ""}]
        want: {outcome: dead_lettered, reason: NoName}
