// The handlers of careless_test.go. A message's type names one.
#include "parley.h"

static int has_seen;

static int32_t send(parley_bytes queue, parley_bytes type, parley_bytes id, parley_bytes body) {
	return parley_queue_send(queue, type, id, PARLEY_NONE, PARLEY_NONE, body, 0, 0);
}

static int32_t handle(void) {
	for (int32_t i = 0; i < parley_message_count(); i++) {
		parley_bytes type = parley_message_field(i, PARLEY_FIELD_TYPE), id = parley_message_field(i, PARLEY_FIELD_MESSAGE_ID);
		if (parley_same(type, PARLEY_TEXT("selfRetry")) && parley_message_body(i).len == 0) {
			PARLEY_TRY(send(PARLEY_TEXT("once"), type, id, PARLEY_TEXT("copy")));
			continue;
		}
		if (parley_same(type, PARLEY_TEXT("leftovers"))) {
			if (has_seen) continue;
			has_seen = 1;
			if (parley_message_number(i, PARLEY_NUMBER_ATTEMPT) == 1) {
				PARLEY_TRY(parley_postpone(1));
				return PARLEY_ROLLBACK;
			}
		}
		PARLEY_TRY(send(PARLEY_TEXT("out"), PARLEY_NONE, id, PARLEY_NONE));
		if (parley_same(id, PARLEY_TEXT("c"))) break;
	}
	return PARLEY_COMMIT;
}

PARLEY_HANDLER(handle)
