cases:
  - name: a sold-out order is undone
    mocks: [{step: record}, {step: delete}]
    steps:
      - messages: [{message_type: checkout, body: '{"item": "piano", "cents": 2500}'}]
        want: {status: waiting, waits_for: a reply on dialog "stock"}
      - reply: {dialog: stock, message_type: answer, body: sold out}
        want:
          status: failed
          timeline:
            - step record completed
            - send stock completed
            - receive stock completed
            - undo delete completed
            - undo refund completed
