// newplugin greets whoever a message names.
#include "parley.h"

// greeting is "Hello, " with a name and "!".
static parley_bytes greeting(parley_bytes name) {
	uint8_t *text = parley_alloc(name.len + 8);
	__builtin_memcpy(text, "Hello, ", 7);
	__builtin_memcpy(text + 7, name.at, name.len);
	text[name.len + 7] = '!';
	return parley_of(text, name.len + 8);
}

// handle gets the messages of one delivery. PARLEY_COMMIT commits: the messages are done, and what was sent is sent. PARLEY_ROLLBACK rolls
// back: nothing has happened, and the messages come again.
static int32_t handle(void) {
	for (int32_t i = 0; i < parley_message_count(); i++) {
		parley_bytes name = parley_message_body(i);
		if (name.len == 0) {
			parley_dead_letter(PARLEY_TEXT("NoName"), PARLEY_TEXT("a greeting needs a name"));
			return PARLEY_DEAD_LETTER;
		}
		parley_log(PARLEY_LEVEL_INFO, greeting(name));
	}
	return PARLEY_COMMIT;
}

PARLEY_HANDLER(handle)
