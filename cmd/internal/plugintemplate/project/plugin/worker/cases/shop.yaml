# Run these with "parley plugin test worker". The clock jumps, so nothing waits. "parley docs plugin-tests" has the format.
cases:
  - name: a small order is charged at once
    mocks: [{child: receipt}]
    steps:
      - messages: [{message_type: checkout, body: '{"email": "ada@example.com", "cents": 2500}'}]
        want: {status: completed, result: '"charged $25.00"'}

  - name: a large order waits for approval
    mocks: [{child: receipt}]
    steps:
      - messages: [{message_type: checkout, body: '{"email": "ada@example.com", "cents": 90000}'}]
        want: {status: waiting, waits_for: signal "approved"}
      - after: 24h
        signal: {name: approved}
        want: {status: completed, result: '"charged $900.00"'}

  - name: a receipt names the amount
    steps:
      - messages: [{message_type: receipt, body: '{"email": "ada@example.com", "cents": 105}'}]
        want: {logs: ["info receipt for $1.05 to ada@example.com"]}
