# Run these with "parley plugin test .". The clock jumps, so nothing waits. "parley docs plugin-tests" has the format.
cases:
  - name: an approved order ships
    steps:
      - messages: [{body: '{"total": 25}'}]
        want: {status: waiting, waits_for: signal "approved"}
      - after: 24h
        signal: {name: approved}
        want:
          status: completed
          result: '"shipped for 25"'
          timeline: [step charge completed, signal approved completed, step ship completed]

  - name: an order that is not approved in time is refunded
    steps:
      - messages: [{body: '{"total": 25}'}]
      - after: 72h
        want:
          status: failed
          timeline: [step charge completed, signal approved timed_out, undo refund completed]

  - name: a declined charge ends the order
    mocks: [{step: charge, error: declined}]
    steps:
      - messages: [{body: '{"total": 25}'}]
        want: {status: failed, last_error: 'step "charge" failed: declined'}
