cases:
  - name: a withdrawal reserves the part
    steps:
      - messages: [{body: '{"part": "bolt", "quantity": 2}'}]
        sql:
          - {text: INSERT INTO withdrawals …, params: [bolt, "2"], count: 1}
          - {text: UPDATE parts …, columns: ["left::int"], rows: [["8"]]}
  - name: a violated constraint rolls back
    steps:
      - messages: [{body: '{"part": "flange", "quantity": 11}'}]
        sql:
          - {text: INSERT INTO withdrawals …, count: 1}
          - {text: UPDATE parts …, error: 23514 new row for relation "parts" violates check constraint "enough_in_stock"}
        want:
          outcome: rolled_back
          last_error: 'HandlerError: withdraw flange: new row for relation "parts" violates check constraint "enough_in_stock" (SQLSTATE 23514)'
