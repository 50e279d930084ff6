# Every line of this file holds, with the handler of probe.
seed: 0
cases:
  - name: a dialog that begins, with its first message
    steps:
      - messages: [{body: begin hello}]
        want:
          effects:
            - {effect: dialog_begin, conversation_handle: 00000001-0000-4000-8000-000000000001, service: //t/Me, far_service: //t/You, lifetime: 1h}
            - {effect: dialog_send, conversation_handle: 00000001-0000-4000-8000-000000000001, message_type: //t/Ask, body: hello}
          logs: []

  - name: a timer fires when it is due, once
    clock: 2026-03-01T08:00:00Z
    steps:
      - messages: [{conversation_handle: c, body: timer 90m}]
        want: {effects: [{effect: timer_after, conversation_handle: c, after: 1h30m}]}
      - timer: c
        want: {logs: ["info kind T at 2026-03-01T09:30:00Z "]}

  - name: a timer by a cron spec goes on, and one that is late comes late
    clock: 2026-03-01T08:00:00Z
    steps:
      - messages: [{conversation_handle: c, body: "cron 0 12 * * *"}]
        want: {effects: [{effect: timer_cron, conversation_handle: c, cron: "0 12 * * *", time_zone: Europe/Stockholm}]}
      - timer: c
        want: {logs: ["info kind T at 2026-03-01T11:00:00Z 1772362800000"]}
      - timer: c
        after: 30h
        want: {logs: ["info kind T at 2026-03-02T17:00:00Z 1772449200000"]}

  - name: state lasts until the last conversation of its group ends
    state: {a: "1"}
    steps:
      - messages: [{conversation_handle: c, conversation_group_id: g, body: put b=2}]
        want: {state: {a: "1", b: "2"}, effects: []}
      - messages: [{conversation_handle: d, conversation_group_id: g, body: delete a}]
        want: {state: {b: "2"}}
      - messages: [{conversation_handle: c, conversation_group_id: g, message_type: http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog}]
        want: {state: {b: "2"}, effects: []}
      - messages: [{conversation_handle: d, conversation_group_id: g, body: end sorry}]
        want: {state: {}, effects: [{effect: dialog_end_error, conversation_handle: d, error_code: 5, description: sorry}]}

  - name: a conversation that the unit has ended takes nothing more
    steps:
      - messages: [{conversation_handle: c, body: end sorry}, {conversation_handle: c, body: timer 5s}]
        want: {outcome: rolled_back, last_error: "HandlerError: 8426: an effect was refused at commit"}

  - name: groups have states of their own
    state: {a: "1"}
    steps:
      - messages: [{session_id: one, body: put b=2}]
      - messages: [{session_id: two, body: put c=3}]
        want: {state: {c: "3"}}
      - messages: [{session_id: one, body: print x}]
        want: {state: {a: "1", b: "2"}, logs: [stderr x]}

  - name: a failure leaves nothing behind
    steps:
      - messages: [{session_id: s, body: put a=1}, {session_id: s, body: later}]
        want: {outcome: rolled_back, last_error: "HandlerError: not now", retry_after: 1m, state: {}}
      - messages: [{session_id: s, body: panic no way, delivery_count: 1}]
        want: {outcome: rolled_back, last_error: "Trap: unreachable: panic: no way…", state: {}}

  - name: random numbers are the same each time
    steps:
      - messages: [{body: random}]
        want: {logs: [info 4d2e566f]}

  - name: another seed has others
    seed: 7
    steps:
      - messages: [{body: random}]
        want: {logs: [info 33703b71]}

  - name: one queue of two is unknown
    steps:
      - messages: [{session_id: s, body: send one}, {session_id: s, body: send two}]
        refuse: {queue_send two: ERR_UNKNOWN_QUEUE}
        want:
          effects: [{effect: queue_send, queue: one, session_id: s, body: send one}]
          logs: ["warn ERR_UNKNOWN_QUEUE…"]

  - name: what is not stated is made up, and what is stated is seen
    steps:
      - messages: [{body: tell}]
        want: {logs: ["info m-1 DEFAULT 1 0   1"]}
      - messages: [{body: tell, message_id: id, message_type: //t/A, sequence_number: 9, delivery_count: 2, contract: //t/C, properties: {k: 5}}]
        want: {logs: ["info id //t/A 9 2 //t/C 5 3"]}

  - name: no answer to who has ended
    steps:
      - messages: [{conversation_handle: c, message_type: http://schemas.microsoft.com/SQL/ServiceBroker/Error}]
      - messages: [{conversation_handle: c, body: unheard-of}]
        want: {outcome: dead_lettered, reason: Unknown, description: unheard-of}
