cases:
  - name: a sold-out order is undone
    mocks: [{step: record}, {step: delete}]
    steps:
      - messages: [{message_type: checkout, body: '{"item": "piano", "cents": 2500}'}]
        want: {status: waiting, waits_for: signal "stock"}
      - signal: {name: stock, body: '"sold out"'}
        want:
          status: failed
          timeline:
            - step record completed
            - step reserve completed
            - signal stock completed
            - undo delete completed
            - undo refund completed
