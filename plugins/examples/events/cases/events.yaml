cases:
  - name: a batch is one INSERT
    steps:
      - messages: [{body: '{"device": "boiler", "reading": 1}'}, {body: oops}, {body: '{"device": "boiler", "reading": 2}'}]
        sql:
          - {text: SAVEPOINT bulk}
          - {text: INSERT INTO events …, count: 2}
        want:
          effects: [{effect: message_dead_letter, message: 1, reason: MalformedJSON, description: …}]
  - name: the event of an unknown device is retried alone
    steps:
      - messages: [{body: '{"device": "boiler", "reading": 1}'}, {body: '{"device": "pump", "reading": 2}'}]
        sql:
          - {text: SAVEPOINT bulk}
          - {text: INSERT INTO events …, error: 23503 no such device}
          - {text: ROLLBACK TO bulk}
          - {text: SAVEPOINT bulk}
          - {text: INSERT INTO events …, count: 1}
          - {text: SAVEPOINT bulk}
          - {text: INSERT INTO events …, error: 23503 no such device}
          - {text: ROLLBACK TO bulk}
        want:
          effects: [{effect: message_retry, message: 1, description: no such device (SQLSTATE 23503)}]
