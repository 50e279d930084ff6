#include "parley.h"
#include "triage.h"

static int32_t handle(void) {
	parley_bytes body = parley_message_body(0);
	if (body.len == 0) return PARLEY_COMMIT;
	uint32_t n = triage(body.at, body.len);
	uint8_t *end = (uint8_t *)parley_alloc(10) + 10, *at = end;
	do *--at = '0' + n % 10;
	while (n /= 10);
	PARLEY_TRY(parley_queue_send(PARLEY_TEXT("own"), PARLEY_NONE, PARLEY_NONE, PARLEY_NONE, PARLEY_NONE, parley_of(at, end - at), 0, 0));
	return PARLEY_COMMIT;
}

PARLEY_HANDLER(handle)
