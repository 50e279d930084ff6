// The SDK for Parley plugins in C: this header is all of it. It needs clang 14 or later and no C library.
//
//	#include "parley.h"
//
//	static int32_t handle(void) {
//		for (int32_t i = 0; i < parley_message_count(); i++) {
//			parley_bytes body = parley_message_body(i);
//			PARLEY_TRY(parley_queue_send(PARLEY_TEXT("copies"), PARLEY_NONE, PARLEY_NONE, PARLEY_NONE, PARLEY_NONE, body, 0, 0));
//		}
//		return PARLEY_COMMIT;
//	}
//
//	PARLEY_HANDLER(handle)
//
// `parley plugin build DIR --out FILE.wasm` compiles all .c files of a folder.
//
// The handler gets one unit of work: the messages of one conversation group, or one plain message. What it asks for happens when it returns
// PARLEY_COMMIT, in one step with the consumption of the messages, or never.
#ifndef PARLEY_H
#define PARLEY_H

#include <stddef.h>
#include <stdint.h>

// parley_bytes is a text or a body: not terminated by 0, and valid until the handler returns.
typedef struct {
	const uint8_t *at;
	uint32_t len;
	int32_t error; // of what was read: why there is nothing, such as PARLEY_ERR_NOT_FOUND; 0 when there is
} parley_bytes;

// PARLEY_TEXT makes bytes of a literal, parley_of of anything else. PARLEY_NONE is nothing, which asks for the default.
#define PARLEY_TEXT(literal) ((parley_bytes){(const uint8_t *)("" literal), sizeof(literal) - 1, 0})
#define PARLEY_NONE ((parley_bytes){0, 0, 0})

static inline parley_bytes parley_of(const void *at, uint32_t len) { return (parley_bytes){at, len, 0}; }

static inline int parley_same(parley_bytes a, parley_bytes b) {
	uint32_t i = 0;
	while (i < a.len && i < b.len && a.at[i] == b.at[i]) i++;
	return i == a.len && i == b.len;
}

// PARLEY_TRY ends the handler when a call was refused. The message's last error then names the call and why. If a single message's dialog has
// ended, it becomes a dead letter instead: no retry can fix that, and rollbacks would turn the queue off.
#define PARLEY_TRY(call)                                                                                 \
	do {                                                                                                 \
		int64_t parley_answer = (call);                                                                  \
		if (parley_answer == PARLEY_ERR_CONVERSATION_STATE && parley_message_count() == 1) {             \
			parley_dead_letter(PARLEY_TEXT("ConversationEnded"), PARLEY_TEXT("the dialog has ended"));   \
			return PARLEY_DEAD_LETTER;                                                                   \
		}                                                                                                \
		if (parley_answer < 0) return PARLEY_ROLLBACK;                                                   \
	} while (0)

// PARLEY_HANDLER makes a function of yours, int32_t handle(void), the handler of the plugin.
#define PARLEY_HANDLER(handle)                                                  \
	__attribute__((export_name("parley_handle"))) int32_t parley_handle(void) { \
		parley_arena.next = parley_arena.begin;                                 \
		return handle();                                                        \
	}

// The arena is the memory of one unit of work. It grows with the greatest one, and the next unit uses it again.
struct parley_arena {
	uint8_t *begin, *next, *end;
};
__attribute__((weak)) struct parley_arena parley_arena;

// parley_alloc returns memory that is valid until the handler returns, at a multiple of 16. Beyond the plugin's memory limit the attempt ends.
static inline void *parley_alloc(uint32_t size) {
	struct parley_arena *a = &parley_arena;
	uint8_t *at = (uint8_t *)(((uintptr_t)a->next + 15) & ~(uintptr_t)15);
	if (at > a->end || size > (uint32_t)(a->end - at)) {
		uint32_t pages = (uint32_t)(((uint64_t)size + 15) >> 16) + 1;
		uintptr_t before = __builtin_wasm_memory_grow(0, pages);
		if (before == (uintptr_t)-1) __builtin_trap();
		uint8_t *fresh = (uint8_t *)(before << 16);
		if (fresh != a->end) a->begin = at = fresh; // somebody else has grown the memory, or nobody yet
		a->end = fresh + ((uintptr_t)pages << 16);
	}
	a->next = at + size;
	return at;
}

// parley_add_property returns a property list with one property more. PARLEY_NONE is the list without any.
static inline parley_bytes parley_add_property(parley_bytes list, parley_bytes name, parley_bytes value) {
	uint32_t len = list.len + 8 + name.len + value.len;
	uint8_t *all = parley_alloc(len), *to = all;
	if (list.len) __builtin_memcpy(to, list.at, list.len);
	to += list.len;
	__builtin_memcpy(to, &name.len, 4);
	if (name.len) __builtin_memcpy(to + 4, name.at, name.len);
	to += 4 + name.len;
	__builtin_memcpy(to, &value.len, 4);
	if (value.len) __builtin_memcpy(to + 4, value.at, value.len);
	return parley_of(all, len);
}

// parley_cut takes the next name or value off a property list; its error is PARLEY_ERR_NOT_FOUND at the end:
//
//	for (parley_bytes name; name = parley_cut(&list), !name.error;) {
//		parley_bytes value = parley_cut(&list);
static inline parley_bytes parley_cut(parley_bytes *list) {
	uint32_t len;
	if (list->len < 4) return (parley_bytes){0, 0, -4};
	__builtin_memcpy(&len, list->at, 4);
	if (len > list->len - 4) return (parley_bytes){0, 0, -4};
	parley_bytes item = parley_of(list->at + 4, len);
	*list = parley_of(item.at + len, list->len - 4 - len);
	return item;
}

// parley_response is the outcome of parley_http.
typedef struct {
	int32_t status;       // the HTTP status, or below 0 an error such as PARLEY_ERR_UNREACHABLE
	parley_bytes headers; // a property list
	parley_bytes body;    // after an error, its text
} parley_response;

static inline int32_t parley_http_start(parley_bytes method, parley_bytes url, parley_bytes headers, parley_bytes body);
static inline int32_t parley_http_wait(uint32_t call, int64_t wait_ms);
static inline parley_bytes parley_http_read(uint32_t call, uint32_t part);
static inline int32_t parley_http_close(uint32_t call);

// parley_http makes one HTTP call and waits for the response. headers is a property list. The call is at-least-once and is not rolled back,
// so send parley_message_key as an idempotency key.
static inline parley_response parley_http(parley_bytes method, parley_bytes url, parley_bytes headers, parley_bytes body) {
	enum { part_headers, part_body, part_error };
	int32_t call = parley_http_start(method, url, headers, body);
	if (call < 0) return (parley_response){call, PARLEY_NONE, parley_http_read(0, part_error)};
	parley_response response = {parley_http_wait((uint32_t)call, -1), PARLEY_NONE, PARLEY_NONE};
	if (response.status > 0) response.headers = parley_http_read((uint32_t)call, part_headers);
	response.body = parley_http_read((uint32_t)call, response.status > 0 ? part_body : part_error);
	(void)!parley_http_close((uint32_t)call);
	return response;
}

// parley_add_value returns a list of SQL parameters with one more, in PostgreSQL's text form. PARLEY_NONE is the empty list, and as a value NULL.
static inline parley_bytes parley_add_value(parley_bytes list, parley_bytes value) {
	uint32_t len = list.len + 4 + value.len, prefix = value.at ? value.len : UINT32_MAX;
	uint8_t *all = parley_alloc(len);
	if (list.len) __builtin_memcpy(all, list.at, list.len);
	__builtin_memcpy(all + list.len, &prefix, 4);
	if (value.len) __builtin_memcpy(all + list.len + 4, value.at, value.len);
	return parley_of(all, len);
}

// parley_cut_value takes the next value off the result of a statement. Its member at is 0 for NULL, and its error is set at the end.
static inline parley_bytes parley_cut_value(parley_bytes *list) {
	if (list->len < 4 || !parley_same(parley_of(list->at, 4), PARLEY_TEXT("\xff\xff\xff\xff"))) return parley_cut(list);
	*list = parley_of(list->at + 4, list->len - 4);
	return PARLEY_NONE;
}

// parley_rows is the outcome of parley_query.
typedef struct {
	int32_t count;       // rows returned or affected, or below 0 an error such as PARLEY_ERR_SQL
	uint32_t columns;    // values in a row
	parley_bytes values; // row by row, for parley_cut_value; after PARLEY_ERR_SQL, the SQLSTATE and the message
} parley_rows;

static inline int32_t parley_sql_run(parley_bytes text, parley_bytes params);
static inline parley_bytes parley_sql_read(void);

// parley_query runs one SQL statement in the attempt's transaction, with params as $1, $2 and so on.
static inline parley_rows parley_query(parley_bytes text, parley_bytes params) {
	parley_rows rows = {parley_sql_run(text, params), 0, PARLEY_NONE};
	rows.values = parley_sql_read();
	for (; rows.count >= 0 && parley_cut_value(&rows.values).at; rows.columns++) parley_cut_value(&rows.values); // a name and a type
	return rows;
}

#define PARLEY_HOST(name) __attribute__((import_module("parley_v1"), import_name(#name))) parley_v1_##name
#define PARLEY_CHECKED __attribute__((warn_unused_result)) static inline

// PARLEY_READ returns the value that a call writes to buf, in the arena.
#define PARLEY_READ(call)                                          \
	uint8_t *buf = parley_arena.next;                              \
	uint32_t buf_len = (uint32_t)(parley_arena.end - buf);         \
	int32_t n = (call);                                            \
	if (n > 0 && (uint32_t)n > buf_len) {                          \
		buf = parley_alloc(buf_len = (uint32_t)n);                 \
		n = (call);                                                \
	} else if (n > 0) {                                            \
		parley_arena.next += n;                                    \
	}                                                              \
	return (parley_bytes){buf, n < 0 ? 0 : (uint32_t)n, n < 0 ? n : 0}

// What follows is made from docs/reference/abi.md, which says more: `go test ./internal/testkit/sdks -update` writes it again.

#define PARLEY_COMMIT 0 // do everything that was staged and consume the messages
#define PARLEY_ROLLBACK 1 // undo everything and count a failure; fail gives the text, retry_after the pause
#define PARLEY_DEAD_LETTER 2 // move the messages to the dead-letter queue; dead_letter gives reason and description
#define PARLEY_FIELD_MESSAGE_ID 1 // message id
#define PARLEY_FIELD_SESSION_ID 2 // session id; empty without a session
#define PARLEY_FIELD_TYPE 3 // message type name
#define PARLEY_FIELD_CONVERSATION 4 // conversation handle; empty for a plain message
#define PARLEY_FIELD_GROUP 5 // conversation group id; empty for a plain message
#define PARLEY_FIELD_SERVICE 6 // service the message is to; empty for a plain message
#define PARLEY_FIELD_FAR_SERVICE 7 // service at the other end; empty for a plain message
#define PARLEY_FIELD_CONTRACT 8 // contract of the conversation; empty for a plain message
#define PARLEY_FIELD_VALIDATION 9 // "N", "E" or "X"
#define PARLEY_FIELD_KIND 10 // "S" application, "D" EndDialog, "E" Error, "T" DialogTimer
#define PARLEY_FIELD_QUEUE 11 // queue the message was received from, or is on
#define PARLEY_FIELD_STATUS 12 // where it is: locked for the messages of the unit; see docs/reference/abi.md
#define PARLEY_FIELD_UID 13 // identifies the message across retries, forwarding and resubmits
#define PARLEY_PART_HEADERS 0 // the response headers, as a property list whose names may repeat
#define PARLEY_PART_BODY 1 // the response body
#define PARLEY_PART_ERROR 2 // why the call failed
#define PARLEY_PART_CHUNK 3 // the next bytes of the response body; reading it makes the call stream
#define PARLEY_PART_LIMIT 4 // the key of the limit that made the call fail, such as LimitOpen
#define PARLEY_PART_TRAILERS 5 // the response trailers, like PartHeaders
#define PARLEY_PART_ENCODED 6 // the headers that decompression removed, like PartHeaders
#define PARLEY_FIELD_CONTENT_TYPE 20 // what the body is, such as application/json
#define PARLEY_FIELD_CORRELATION_ID 21 // what the message belongs to: of an answer, the id of the question
#define PARLEY_FIELD_PARTITION_KEY 22 // for other systems
#define PARLEY_FIELD_REPLY_TO 23 // where answers are wanted, such as the name of a queue
#define PARLEY_FIELD_REPLY_TO_SESSION_ID 24 // session of the answers
#define PARLEY_FIELD_SUBJECT 25 // what the message is about
#define PARLEY_FIELD_TO 26 // whom it is for
#define PARLEY_NUMBER_SEQUENCE 1 // sequence number of the queue
#define PARLEY_NUMBER_MESSAGE_SEQUENCE 2 // place in the conversation from 0; -1 for a plain message
#define PARLEY_NUMBER_PRIORITY 3 // 1 (low) to 10 (high)
#define PARLEY_NUMBER_ENQUEUED 4 // when it was accepted, Unix milliseconds
#define PARLEY_NUMBER_EXPIRES 5 // when it expires, Unix milliseconds; 0: never
#define PARLEY_NUMBER_DELIVERY_COUNT 6 // failed deliveries so far
#define PARLEY_NUMBER_ATTEMPT 7 // number of this attempt at the unit of work, from 1
#define PARLEY_NUMBER_ROLLBACKS 8 // consecutive rollbacks, which poison handling counts
#define PARLEY_NUMBER_RETAINED 9 // of a row of dialog_retained: 0 received, 1 not consumed yet, 3 sent; 1 for any other message
#define PARLEY_NUMBER_DELIVERY 10 // number of this delivery, from 1, as receivers see it; of a message that was looked at its failed deliveries
#define PARLEY_PROPERTY_TEXT 0 // a text, or bytes
#define PARLEY_PROPERTY_INTEGER 1 // an integer of 64 bits
#define PARLEY_PROPERTY_FLOAT 2 // a float of 64 bits, neither infinite nor NaN
#define PARLEY_PROPERTY_BOOLEAN 3 // true or false
#define PARLEY_PROPERTY_TIME 4 // an instant by RFC 3339
#define PARLEY_FIRST_SEEN 1073741824 // the number of the first message that queue_peek or dialog_retained found
#define PARLEY_LEVEL_DEBUG (-4)
#define PARLEY_LEVEL_INFO 0
#define PARLEY_LEVEL_WARN 4
#define PARLEY_LEVEL_ERROR 8
#define PARLEY_SPAN_NAME 1 // renames it
#define PARLEY_SPAN_KIND 2 // internal, server, client, producer or consumer
#define PARLEY_SPAN_ERROR 3 // makes its status Error, with the text as the description
#define PARLEY_SPAN_OK 4 // makes its status Ok, which is final
#define PARLEY_SPAN_ACTIVE 5 // makes it the active span
#define PARLEY_SPAN_PARENT 6 // the traceparent of its parent
#define PARLEY_SPAN_SCOPE 7 // the name of the library that made it
#define PARLEY_SPAN_SCOPE_VERSION 8 // the version of that library
#define PARLEY_SPAN_START_TIME 9 // in Unix nanoseconds
#define PARLEY_SPAN_END_TIME 10 // ends it at that time, in Unix nanoseconds
#define PARLEY_SPAN_TRACEPARENT 20 // its W3C context
#define PARLEY_SPAN_TRACESTATE 21 // that of the messages
#define PARLEY_SPAN_BAGGAGE 22 // that of the messages
#define PARLEY_ATTRIBUTE_ARRAY 16 // added to the type of an array's items
#define PARLEY_METRIC_COUNTER 1 // adds a value of 0 or more
#define PARLEY_METRIC_UP_DOWN_COUNTER 2 // adds any value
#define PARLEY_METRIC_HISTOGRAM 3 // counts the value in a bucket
#define PARLEY_METRIC_GAUGE 4 // keeps the last value
#define PARLEY_METRIC_OBSERVABLE 5 // is not supported: the host logs its name
#define PARLEY_ERR_FAULT (-1) // a pointer with its length lies outside the memory of the guest
#define PARLEY_ERR_INDEX (-2) // there is no message or span of that number
#define PARLEY_ERR_FIELD (-3) // there is no field of that number
#define PARLEY_ERR_NOT_FOUND (-4) // there is no property, state or config value of that name
#define PARLEY_ERR_INVALID (-5) // a value is refused: no UTF-8, out of range, not in the form asked for
#define PARLEY_ERR_NOT_AVAILABLE (-6) // this version of Parley reserves the function but does not have it yet
#define PARLEY_ERR_NO_STATE (-7) // the message is plain: without a conversation group there is no state
#define PARLEY_ERR_UNKNOWN_CONVERSATION (-8) // the conversation handle names no endpoint of this queue (8426)
#define PARLEY_ERR_CONVERSATION_STATE (-9) // the conversation is not in a state that allows it (8427, 8429, 8458)
#define PARLEY_ERR_UNKNOWN_QUEUE (-10) // there is no such queue or topic
#define PARLEY_ERR_UNKNOWN_SERVICE (-11) // there is no such service (8423)
#define PARLEY_ERR_UNKNOWN_CONTRACT (-12) // there is no such contract (8425)
#define PARLEY_ERR_TYPE (-13) // the contract does not let this side send that type (8431, 8432, 8434)
#define PARLEY_ERR_TOO_LARGE (-14) // body and properties, or the properties alone, are larger than allowed
#define PARLEY_ERR_DENIED (-15) // the plugin has no capability for it
#define PARLEY_ERR_REFUSED (-16) // the broker refuses it for another reason; roll back
#define PARLEY_ERR_NO_UNIT (-17) // there is no unit of work: parley_handle was not called yet, or has returned
#define PARLEY_ERR_FORMAT (-18) // the body is not of the format that it was to be read as
#define PARLEY_ERR_TOO_DEEP (-19) // the body is nested deeper than the host reads
#define PARLEY_ERR_UNREACHABLE (-20) // the HTTP request was not sent
#define PARLEY_ERR_NO_ANSWER (-21) // the HTTP request got no complete response, and may have taken effect
#define PARLEY_ERR_SQL (-22) // the SQL statement failed
#define PARLEY_ERR_NO_JOB (-23) // the message is not a job; its queue needs the setting jobs: {}

int32_t PARLEY_HOST(message_count)(void);
int32_t PARLEY_HOST(message_field)(uint32_t index, uint32_t field, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(message_number)(uint32_t index, uint32_t number, int64_t *out);
int32_t PARLEY_HOST(message_property)(uint32_t index, const void *name, uint32_t name_len, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(message_property_type)(uint32_t index, const void *name, uint32_t name_len);
int32_t PARLEY_HOST(message_properties)(uint32_t index, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(message_body)(uint32_t index, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(message_json)(uint32_t index, const void *spec, uint32_t spec_len, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(message_json_offset)(uint32_t index);
int32_t PARLEY_HOST(dialog_begin)(const void *from, uint32_t from_len, const void *to, uint32_t to_len, const void *contract, uint32_t contract_len, const void *group, uint32_t group_len, int64_t lifetime_ms, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(dialog_send)(const void *conversation, uint32_t conversation_len, const void *type, uint32_t type_len, const void *props, uint32_t props_len, const void *body, uint32_t body_len);
int32_t PARLEY_HOST(dialog_end)(const void *conversation, uint32_t conversation_len);
int32_t PARLEY_HOST(dialog_end_error)(const void *conversation, uint32_t conversation_len, int32_t code, const void *text, uint32_t text_len);
int32_t PARLEY_HOST(dialog_move)(const void *conversation, uint32_t conversation_len, const void *group, uint32_t group_len);
int32_t PARLEY_HOST(dialog_retained)(const void *conversation, uint32_t conversation_len);
int32_t PARLEY_HOST(timer_after)(const void *conversation, uint32_t conversation_len, int64_t after_ms);
int32_t PARLEY_HOST(timer_cron)(const void *conversation, uint32_t conversation_len, const void *spec, uint32_t spec_len, const void *zone, uint32_t zone_len);
int32_t PARLEY_HOST(timer_cancel)(const void *conversation, uint32_t conversation_len);
int32_t PARLEY_HOST(state_get)(const void *key, uint32_t key_len, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(state_put)(const void *key, uint32_t key_len, const void *value, uint32_t value_len);
int32_t PARLEY_HOST(state_delete)(const void *key, uint32_t key_len);
int32_t PARLEY_HOST(queue_send)(const void *queue, uint32_t queue_len, const void *type, uint32_t type_len, const void *id, uint32_t id_len, const void *session, uint32_t session_len, const void *props, uint32_t props_len, const void *body, uint32_t body_len, int64_t delay_ms, int64_t ttl_ms);
int32_t PARLEY_HOST(topic_publish)(const void *topic, uint32_t topic_len, const void *type, uint32_t type_len, const void *id, uint32_t id_len, const void *session, uint32_t session_len, const void *props, uint32_t props_len, const void *body, uint32_t body_len, int64_t delay_ms, int64_t ttl_ms);
int32_t PARLEY_HOST(send_property)(const void *name, uint32_t name_len, uint32_t type, const void *value, uint32_t value_len);
int32_t PARLEY_HOST(send_field)(uint32_t field, const void *text, uint32_t text_len);
int32_t PARLEY_HOST(queue_peek)(const void *queue, uint32_t queue_len, int64_t from, uint32_t max);
int32_t PARLEY_HOST(conversation_end)(const void *queue, uint32_t queue_len, const void *conversation, uint32_t conversation_len, int32_t code, const void *text, uint32_t text_len);
int32_t PARLEY_HOST(queue_enable)(const void *queue, uint32_t queue_len, int64_t epoch);
int32_t PARLEY_HOST(dead_letter)(const void *reason, uint32_t reason_len, const void *description, uint32_t description_len);
int32_t PARLEY_HOST(message_dead_letter)(uint32_t index, const void *reason, uint32_t reason_len, const void *description, uint32_t description_len);
int32_t PARLEY_HOST(message_defer)(uint32_t index);
int32_t PARLEY_HOST(message_retry)(uint32_t index, const void *text, uint32_t text_len, int64_t pause_ms);
int32_t PARLEY_HOST(retry_after)(int64_t pause_ms);
int32_t PARLEY_HOST(fail)(const void *text, uint32_t text_len);
int32_t PARLEY_HOST(log)(int32_t level, const void *text, uint32_t text_len);
int32_t PARLEY_HOST(config)(const void *key, uint32_t key_len, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(secret)(const void *name, uint32_t name_len, void *buf, uint32_t buf_len);
int64_t PARLEY_HOST(now)(void);
int32_t PARLEY_HOST(random)(void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(traceparent)(void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(span_start)(const void *name, uint32_t name_len);
int32_t PARLEY_HOST(span_end)(uint32_t span);
int32_t PARLEY_HOST(span_attribute)(uint32_t span, const void *key, uint32_t key_len, uint32_t type, const void *value, uint32_t value_len);
int32_t PARLEY_HOST(span_set)(uint32_t span, uint32_t field, const void *text, uint32_t text_len);
int32_t PARLEY_HOST(span_get)(uint32_t span, uint32_t field, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(span_event)(uint32_t span, const void *name, uint32_t name_len, const void *attributes, uint32_t attributes_len, int64_t time_ns);
int32_t PARLEY_HOST(span_link)(uint32_t span, const void *context, uint32_t context_len, const void *attributes, uint32_t attributes_len);
int32_t PARLEY_HOST(metric_record)(uint32_t kind, const void *name, uint32_t name_len, const void *amount, uint32_t amount_len, const void *attributes, uint32_t attributes_len, const void *details, uint32_t details_len);
int32_t PARLEY_HOST(http_start)(const void *method, uint32_t method_len, const void *url, uint32_t url_len, const void *headers, uint32_t headers_len, const void *body, uint32_t body_len);
int32_t PARLEY_HOST(http_wait)(uint32_t call, int64_t wait_ms);
int32_t PARLEY_HOST(http_read)(uint32_t call, uint32_t part, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(http_close)(uint32_t call);
int32_t PARLEY_HOST(message_key)(uint32_t index, const void *label, uint32_t label_len, void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(postpone)(int64_t pause_ms);
int32_t PARLEY_HOST(sql_database)(void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(sql_run)(const void *text, uint32_t text_len, const void *params, uint32_t params_len);
int32_t PARLEY_HOST(sql_read)(void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(compute_run)(const void *operation, uint32_t operation_len, const void *params, uint32_t params_len, const void *input, uint32_t input_len);
int32_t PARLEY_HOST(compute_read)(void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(job_result)(const void *value, uint32_t value_len);
int32_t PARLEY_HOST(job_progress)(const void *value, uint32_t value_len);
int32_t PARLEY_HOST(job_output)(const void *chunk, uint32_t chunk_len);
int32_t PARLEY_HOST(job_signal)(const void *queue, uint32_t queue_len, const void *id, uint32_t id_len, const void *name, uint32_t name_len, const void *value, uint32_t value_len);
int32_t PARLEY_HOST(job_cancel)(const void *queue, uint32_t queue_len, const void *id, uint32_t id_len);
int32_t PARLEY_HOST(workflow_next)(void *buf, uint32_t buf_len);
int32_t PARLEY_HOST(workflow_do)(uint32_t kind, const void *name, uint32_t name_len, const void *queue, uint32_t queue_len, const void *data, uint32_t data_len, int64_t number);

// The number of messages in this unit of work, 1 or more. It is 0 inside `_initialize`, where there is no unit yet.
static inline int32_t parley_message_count(void) {
	return parley_v1_message_count();
}

// A text of a message.
// field: which text, from the table
static inline parley_bytes parley_message_field(uint32_t index, uint32_t field) {
	PARLEY_READ(parley_v1_message_field(index, field, buf, buf_len));
}

// A number of a message.
// number: which number, from the table
static inline int64_t parley_message_number(uint32_t index, uint32_t number) {
	int64_t out = 0;
	parley_v1_message_number(index, number, &out);
	return out;
}

// One property: the sender's, or one that the system added (its name begins with `parley.`).
// name: the property's name; it must match byte for byte
static inline parley_bytes parley_message_property(uint32_t index, parley_bytes name) {
	PARLEY_READ(parley_v1_message_property(index, name.at, name.len, buf, buf_len));
}

// The type of one property. `message_property` gives its value as text, whatever the type.
// name: the property's name; it must match byte for byte
PARLEY_CHECKED int32_t parley_message_property_type(uint32_t index, parley_bytes name) {
	return parley_v1_message_property_type(index, name.at, name.len);
}

// All of the sender's own properties, as a property list, which can be sent on as it is. What the system added is not in it. The
// list has no types: in a copy every value is a text, unless `send_property` gives it its type again.
static inline parley_bytes parley_message_properties(uint32_t index) {
	PARLEY_READ(parley_v1_message_properties(index, buf, buf_len));
}

// The body, byte for byte.
static inline parley_bytes parley_message_body(uint32_t index) {
	PARLEY_READ(parley_v1_message_body(index, buf, buf_len));
}

// The members of a JSON body that the guest names, as a smaller JSON document. The host checks the whole body and reads it many
// times faster than a guest does; the guest decodes what is left.
// spec: which members, UTF-8 of at most 64 KiB and 100 levels; empty is the whole document
static inline parley_bytes parley_message_json(uint32_t index, parley_bytes spec) {
	PARLEY_READ(parley_v1_message_json(index, spec.at, spec.len, buf, buf_len));
}

// Where a body stops being JSON, after ERR_FORMAT or ERR_TOO_DEEP.
PARLEY_CHECKED int32_t parley_message_json_offset(uint32_t index) {
	return parley_v1_message_json_offset(index);
}

// Begins a dialog. It exists once the unit commits; until then its handle can be sent on and ended.
// from: the service it is from; the plugin's own queue must serve it
// to: the service it is to; it need not exist yet
// contract: the contract; empty is DEFAULT
// group: the name of the conversation group to join or create; empty is a new one
// lifetime_ms: how long it lives; 0 or -1 is until it is ended
static inline parley_bytes parley_dialog_begin(parley_bytes from, parley_bytes to, parley_bytes contract, parley_bytes group, int64_t lifetime_ms) {
	PARLEY_READ(parley_v1_dialog_begin(from.at, from.len, to.at, to.len, contract.at, contract.len, group.at, group.len, lifetime_ms, buf, buf_len));
}

// Sends a message on a conversation. Messages of one conversation arrive once and in the order they were sent.
// conversation: the handle; empty is that of the first message
// type: the message type; empty is DEFAULT
// props: properties, as a property list
PARLEY_CHECKED int32_t parley_dialog_send(parley_bytes conversation, parley_bytes type, parley_bytes props, parley_bytes body) {
	return parley_v1_dialog_send(conversation.at, conversation.len, type.at, type.len, props.at, props.len, body.at, body.len);
}

// Ends this side of a conversation. The far side receives an EndDialog message.
// conversation: the handle; empty is that of the first message
PARLEY_CHECKED int32_t parley_dialog_end(parley_bytes conversation) {
	return parley_v1_dialog_end(conversation.at, conversation.len);
}

// Ends a conversation with an error. The far side receives an Error message with code and text.
// conversation: the handle; empty is that of the first message
// code: above 0
// text: the description, UTF-8, not empty, at most 3,000 characters
PARLEY_CHECKED int32_t parley_dialog_end_error(parley_bytes conversation, int32_t code, parley_bytes text) {
	return parley_v1_dialog_end_error(conversation.at, conversation.len, code, text.at, text.len);
}

// Moves a conversation to another conversation group of the same service. A group that does not exist is made.
// conversation: the handle; empty is that of the first message
// group: the name of the group
PARLEY_CHECKED int32_t parley_dialog_move(parley_bytes conversation, parley_bytes group) {
	return parley_v1_dialog_move(conversation.at, conversation.len, group.at, group.len);
}

// Looks at what retention keeps of a conversation: what was received, what waits (the messages of this unit included), what was
// sent, oldest first. The rows are messages, numbered from 0x40000000; number 9 of each is its status. It waits for the broker. A
// compensating handler walks them from the last to the first.
// conversation: the handle, of a message of this unit; empty is that of the first message
PARLEY_CHECKED int32_t parley_dialog_retained(parley_bytes conversation) {
	return parley_v1_dialog_retained(conversation.at, conversation.len);
}

// Sets or replaces the timer.
// conversation: the handle; empty is that of the first message
// after_ms: how long after the commit it fires; 0 cancels
PARLEY_CHECKED int32_t parley_timer_after(parley_bytes conversation, int64_t after_ms) {
	return parley_v1_timer_after(conversation.at, conversation.len, after_ms);
}

// Sets a repeating timer.
// conversation: the handle; empty is that of the first message
// spec: a cron specification, not empty
// zone: an IANA time zone; empty is UTC
PARLEY_CHECKED int32_t parley_timer_cron(parley_bytes conversation, parley_bytes spec, parley_bytes zone) {
	return parley_v1_timer_cron(conversation.at, conversation.len, spec.at, spec.len, zone.at, zone.len);
}

// Cancels the timer, and withdraws a firing that still waits. It is not an error when there is none.
// conversation: the handle; empty is that of the first message
PARLEY_CHECKED int32_t parley_timer_cancel(parley_bytes conversation) {
	return parley_v1_timer_cancel(conversation.at, conversation.len);
}

// The value of a key, with what this attempt has staged taken into account.
static inline parley_bytes parley_state_get(parley_bytes key) {
	PARLEY_READ(parley_v1_state_get(key.at, key.len, buf, buf_len));
}

// Sets a key.
// key: the key, UTF-8, not empty
// value: the value; it may be empty
PARLEY_CHECKED int32_t parley_state_put(parley_bytes key, parley_bytes value) {
	return parley_v1_state_put(key.at, key.len, value.at, value.len);
}

// Removes a key. It is not an error when it is not there.
// key: the key, UTF-8, not empty
PARLEY_CHECKED int32_t parley_state_delete(parley_bytes key) {
	return parley_v1_state_delete(key.at, key.len);
}

// Sends a plain message to a queue, or one of a session. A plugin that is confined needs the capability `queue:NAME`.
// type: the message type; empty is DEFAULT
// id: the message id; empty: the host makes one
// session: the session id; empty: none
// props: properties, as a property list. `parley.priority` gives a job its priority
// delay_ms: it becomes ready this long after the commit
// ttl_ms: it expires this long after it became ready; 0 never
PARLEY_CHECKED int32_t parley_queue_send(parley_bytes queue, parley_bytes type, parley_bytes id, parley_bytes session, parley_bytes props, parley_bytes body, int64_t delay_ms, int64_t ttl_ms) {
	return parley_v1_queue_send(queue.at, queue.len, type.at, type.len, id.at, id.len, session.at, session.len, props.at, props.len, body.at, body.len, delay_ms, ttl_ms);
}

// Publishes a message to a topic; parameters, result and errors as for `queue_send`, which takes topics too. Subscription rules
// are evaluated after the commit.
PARLEY_CHECKED int32_t parley_topic_publish(parley_bytes topic, parley_bytes type, parley_bytes id, parley_bytes session, parley_bytes props, parley_bytes body, int64_t delay_ms, int64_t ttl_ms) {
	return parley_v1_topic_publish(topic.at, topic.len, type.at, type.len, id.at, id.len, session.at, session.len, props.at, props.len, body.at, body.len, delay_ms, ttl_ms);
}

// A property with a type for the next message: that of the next call of `dialog_send` or `queue_send`, whether it succeeds or
// not. It takes the place of a property of the same name in that call's list. Text properties do not need it.
// name: the property's name
// type: its type, as `message_property_type` returns it
// value: its value as text; `1.50` and times of other zones are taken too
PARLEY_CHECKED int32_t parley_send_property(parley_bytes name, uint32_t type, parley_bytes value) {
	return parley_v1_send_property(name.at, name.len, type, value.at, value.len);
}

// A standard property, such as the subject, for the next message, in the way of `send_property`.
// field: which one, 20 to 26 of the table of `message_field`
// text: what it says, UTF-8
PARLEY_CHECKED int32_t parley_send_field(uint32_t field, parley_bytes text) {
	return parley_v1_send_field(field, text.at, text.len);
}

// Looks at messages of a queue, whatever their status, also while it is off. Nothing is received, locked or counted. It waits for
// the broker.
// queue: the queue, or a sub-queue such as `jobs/$DeadLetterQueue`
// from: the lowest sequence number to look at
// max: how many messages at most, 1 to 100
PARLEY_CHECKED int32_t parley_queue_peek(parley_bytes queue, int64_t from, uint32_t max) {
	return parley_v1_queue_peek(queue.at, queue.len, from, max);
}

// Ends a conversation of another queue with an error. It happens after the unit's commit, at least once; a conversation that has
// ended by then is not an error. Commands to one queue happen in the order they were staged.
// queue: the queue the conversation belongs to
// conversation: the handle on that queue's side
// code: above 0
// text: the description, UTF-8, not empty, at most 3,000 characters
PARLEY_CHECKED int32_t parley_conversation_end(parley_bytes queue, parley_bytes conversation, int32_t code, parley_bytes text) {
	return parley_v1_conversation_end(queue.at, queue.len, conversation.at, conversation.len, code, text.at, text.len);
}

// Turns a queue ON, after the unit's commit and after the commands staged before it for that queue. The epoch of a queue grows
// each time it is turned ON; the queue is turned ON only while its epoch is the one given, so that this happens once however
// often the command is repeated.
// epoch: the queue's epoch, as its `queue_disabled` event tells it
PARLEY_CHECKED int32_t parley_queue_enable(parley_bytes queue, int64_t epoch) {
	return parley_v1_queue_enable(queue.at, queue.len, epoch);
}

// Why the messages are dead-lettered, for when `parley_handle` returns 2.
// reason: a short name, such as `NoRepository`
// description: a text
static inline void parley_dead_letter(parley_bytes reason, parley_bytes description) {
	parley_v1_dead_letter(reason.at, reason.len, description.at, description.len);
}

// Makes a dead letter of one message of the unit. This one does stage: it happens when `parley_handle` returns 0, in one step
// with the consumption of the unit's other messages and with all else that was staged; with any other result it does not. The
// last call for a message counts. It is one of the staged effects, with the bytes of its two texts.
// index: which message of the unit
// reason: a short name, such as `NoRepository`
// description: a text
PARLEY_CHECKED int32_t parley_message_dead_letter(uint32_t index, parley_bytes reason, parley_bytes description) {
	return parley_v1_message_dead_letter(index, reason.at, reason.len, description.at, description.len);
}

// Sets a message of the unit aside, to be received by its sequence number only. As `message_dead_letter` it stages: it happens
// when `parley_handle` returns 0, while the unit's other messages are consumed. Of these functions the last call for a message
// counts. The number is number 1 of `message_number`.
// index: which message of the unit
PARLEY_CHECKED int32_t parley_message_defer(uint32_t index) {
	return parley_v1_message_defer(index);
}

// Stages a failure of one message, as `message_dead_letter` stages its dead letter.
// index: which message of the unit
// text: its last error
// pause_ms: as for `retry_after`; −1 is the queue's backoff
PARLEY_CHECKED int32_t parley_message_retry(uint32_t index, parley_bytes text, int64_t pause_ms) {
	return parley_v1_message_retry(index, text.at, text.len, pause_ms);
}

// How long to wait before the next attempt, for when the attempt rolls back, instead of the queue's backoff. It is capped at one
// day, or at the queue's longest backoff (`retry`) if that is longer. `peek` shows when the backoff ends.
// pause_ms: the pause
PARLEY_CHECKED int32_t parley_retry_after(int64_t pause_ms) {
	return parley_v1_retry_after(pause_ms);
}

// The text of the error, for when the attempt rolls back. It is shown as the message's last error. Without it the error says what
// the handler returned and which of its calls failed last.
static inline void parley_fail(parley_bytes text) {
	parley_v1_fail(text.at, text.len);
}

// Writes a line to the attempt's log. It is in the host's log at once, as is each line of stdout and stderr when it ends, and
// joins the active span. It is kept whatever the outcome.
// level: -4 debug, 0 information, 4 warning, 8 error
// text: the line
static inline void parley_log(int32_t level, parley_bytes text) {
	parley_v1_log(level, text.at, text.len);
}

// A value of the plugin's configuration. It may be called inside `_initialize`. The key `:memory` gives `limits.memory` in bytes.
static inline parley_bytes parley_config(parley_bytes key) {
	PARLEY_READ(parley_v1_config(key.at, key.len, buf, buf_len));
}

// A secret of the plugin, such as a key with which it signs what it sends. The config file says where it is, and a manifest that
// lists capabilities must request `secret:NAME`. It may be called inside `_initialize`. Secrets are redacted from the guest's
// log, output, errors, reasons, spans and metrics.
// name: the secret's name
static inline parley_bytes parley_secret(parley_bytes name) {
	PARLEY_READ(parley_v1_secret(name.at, name.len, buf, buf_len));
}

// The host's clock, Unix nanoseconds. Errors: none. A plugin that is confined and lacks the capability `clock` is stopped here,
// with the outcome CapabilityDenied. For such a plugin, WASI's wall clock stands still at the start of the attempt.
static inline int64_t parley_now(void) {
	return parley_v1_now();
}

// Fills a buffer with random bytes. A plugin that is confined and lacks the capability `random` is stopped here, with the outcome
// CapabilityDenied, as it is at WASI's `random_get`. Both are allowed while an instance starts.
// buf: what to fill, at most 65,536 bytes
PARLEY_CHECKED int32_t parley_random(void *buf, uint32_t buf_len) {
	return parley_v1_random(buf, buf_len);
}

// The W3C trace context of this attempt's span. Messages that are sent carry it without the guest's help.
static inline parley_bytes parley_traceparent(void) {
	PARLEY_READ(parley_v1_traceparent(buf, buf_len));
}

// Opens a child of the active span, and makes it active. Spans still open end with the attempt, with the status Error if that
// failed.
// name: the span's name
static inline int32_t parley_span_start(parley_bytes name) {
	return parley_v1_span_start(name.at, name.len);
}

// Ends a span. If it was active, its nearest open ancestor becomes active. Ending it again changes nothing.
// span: what `span_start` returned
PARLEY_CHECKED int32_t parley_span_end(uint32_t span) {
	return parley_v1_span_end(span);
}

// Sets an attribute of a span.
// span: what `span_start` returned, or 0 for the attempt's span
// type: 0 text, 1 integer, 2 float or 3 boolean; 16 more for an array of them
// value: the value as text; of an array, a value list
PARLEY_CHECKED int32_t parley_span_attribute(uint32_t span, parley_bytes key, uint32_t type, parley_bytes value) {
	return parley_v1_span_attribute(span, key.at, key.len, type, value.at, value.len);
}

// Sets the status or another field of a span, or makes it active.
// span: what `span_start` returned, or 0 for the attempt's span
// field: which one, from the table
PARLEY_CHECKED int32_t parley_span_set(uint32_t span, uint32_t field, parley_bytes text) {
	return parley_v1_span_set(span, field, text.at, text.len);
}

// A part of a span's W3C context. When tracing is off, it is the context of the messages.
// span: what `span_start` returned, or 0 for the attempt's span
// field: 20 `traceparent`, 21 `tracestate` or 22 `baggage`
static inline parley_bytes parley_span_get(uint32_t span, uint32_t field) {
	PARLEY_READ(parley_v1_span_get(span, field, buf, buf_len));
}

// Adds an event to a span.
// attributes: an attribute list
// time_ns: Unix nanoseconds; 0 is now
PARLEY_CHECKED int32_t parley_span_event(uint32_t span, parley_bytes name, parley_bytes attributes, int64_t time_ns) {
	return parley_v1_span_event(span, name.at, name.len, attributes.at, attributes.len, time_ns);
}

// Links a span to another, of any trace.
// context: the other span's `traceparent`
// attributes: an attribute list. `parley.tracestate` is the other span's `tracestate`
PARLEY_CHECKED int32_t parley_span_link(uint32_t span, parley_bytes context, parley_bytes attributes) {
	return parley_v1_span_link(span, context.at, context.len, attributes.at, attributes.len);
}

// Records a measurement. One that is made while the instance starts counts with its first attempt.
// kind: 1 counter, 2 up-down counter, 3 histogram or 4 gauge. 5 only reports an observable instrument as dropped
// amount: a decimal number
// attributes: an attribute list. With `parley.on_commit` = `true`, the measurement counts only if the attempt commits
// details: a property list that may have `unit`, `description`, the meter's `scope` and `scope_version`, and a histogram's
// `bounds`, separated by spaces
PARLEY_CHECKED int32_t parley_metric_record(uint32_t kind, parley_bytes name, parley_bytes amount, parley_bytes attributes, parley_bytes details) {
	return parley_v1_metric_record(kind, name.at, name.len, amount.at, amount.len, attributes.at, attributes.len, details.at, details.len);
}

// Starts a call. The plugin needs the capability `http:ORIGIN` for its URL. The host follows no redirect.
// method: the method; empty is GET
// url: an absolute `https` or `http` URL
// headers: a property list whose names may repeat. `Host`, `Content-Length` and hop-by-hop headers are dropped
PARLEY_CHECKED int32_t parley_http_start(parley_bytes method, parley_bytes url, parley_bytes headers, parley_bytes body) {
	return parley_v1_http_start(method.at, method.len, url.at, url.len, headers.at, headers.len, body.at, body.len);
}

// Waits until the whole response of a call has arrived, or the next piece of one that streams. Waiting uses time but no fuel, and
// does not count towards the limit of host calls.
// call: what `http_start` returned
// wait_ms: how long at most; 0 only polls, and -1 waits for the outcome. A positive wait also ends early when another call has
// advanced
PARLEY_CHECKED int32_t parley_http_wait(uint32_t call, int64_t wait_ms) {
	return parley_v1_http_wait(call, wait_ms);
}

// A part of the outcome of a call. Reading again sends nothing.
// call: what `http_start` returned, or 0 for the error of the last `http_start` that failed
// part: which part, from the table
static inline parley_bytes parley_http_read(uint32_t call, uint32_t part) {
	PARLEY_READ(parley_v1_http_read(call, part, buf, buf_len));
}

// Cancels a call if it is in flight, and frees its response. An attempt may have 16 open calls by default.
// call: what `http_start` returned
PARLEY_CHECKED int32_t parley_http_close(uint32_t call) {
	return parley_v1_http_close(call);
}

// An idempotency key for one action that a message causes: a hash of the namespace, the message's uid and the label, formatted as
// a UUID.
// label: names the action, such as `charge`
static inline parley_bytes parley_message_key(uint32_t index, parley_bytes label) {
	PARLEY_READ(parley_v1_message_key(index, label.at, label.len, buf, buf_len));
}

// Makes the rollback that `parley_handle` is about to return a postponement, which counts neither as a delivery nor as a
// rollback. The host does the same by itself when a destination was unavailable. A trap, a limit and a denied capability always
// count.
// pause_ms: how long until the next attempt, bounded as for `retry_after`; 0 is a backoff of 1 s doubling to 5 min
PARLEY_CHECKED int32_t parley_postpone(int64_t pause_ms) {
	return parley_v1_postpone(pause_ms);
}

// The name of the plugin's database; empty if it has none.
static inline parley_bytes parley_sql_database(void) {
	PARLEY_READ(parley_v1_sql_database(buf, buf_len));
}

// Runs one statement in the attempt's transaction and waits for its whole result. A statement that is not allowed, such as
// COMMIT, ends the attempt as a rollback, and so does a result above its limit.
// text: the statement, with `$1`, `$2` and so on for its parameters
// params: a value list
PARLEY_CHECKED int32_t parley_sql_run(parley_bytes text, parley_bytes params) {
	return parley_v1_sql_run(text.at, text.len, params.at, params.len);
}

// The outcome of the last `sql_run`, as a value list: the name and the type OID (in decimal) of each column, then NULL, then the
// values row by row. After ERR_SQL it is the SQLSTATE and the error message, and after any other error it is empty.
static inline parley_bytes parley_sql_read(void) {
	PARLEY_READ(parley_v1_sql_read(buf, buf_len));
}

// Runs a cryptographic, compression or time zone operation on the host. `compute_read` then has its result, or the text of its
// error.
// operation: its name, such as `digest`
// params: a property list
// input: the bytes to work on
PARLEY_CHECKED int32_t parley_compute_run(parley_bytes operation, parley_bytes params, parley_bytes input) {
	return parley_v1_compute_run(operation.at, operation.len, params.at, params.len, input.at, input.len);
}

// The outcome of the last `compute_run`. It can be read once: after a call whose buffer held it, it is empty.
static inline parley_bytes parley_compute_read(void) {
	PARLEY_READ(parley_v1_compute_read(buf, buf_len));
}

// Sets the job's result, which is stored with the commit. The last call counts.
// value: the result, at most the queue's `max_message_size`
PARLEY_CHECKED int32_t parley_job_result(parley_bytes value) {
	return parley_v1_job_result(value.at, value.len);
}

// Reports how far the job is. It is visible within about a second, and is not rolled back.
// value: the progress, at most 1 KiB
PARLEY_CHECKED int32_t parley_job_progress(parley_bytes value) {
	return parley_v1_job_progress(value.at, value.len);
}

// Appends to the job's output, which readers see at once. Secrets are redacted.
// chunk: the next bytes of the output
PARLEY_CHECKED int32_t parley_job_output(parley_bytes chunk) {
	return parley_v1_job_output(chunk.at, chunk.len);
}

// Sends a signal to a job with the commit. It needs the capability `signal:QUEUE`.
// queue: a job queue
// id: the job, which need not exist yet
// name: the signal's name
// value: JSON, or empty
PARLEY_CHECKED int32_t parley_job_signal(parley_bytes queue, parley_bytes id, parley_bytes name, parley_bytes value) {
	return parley_v1_job_signal(queue.at, queue.len, id.at, id.len, name.at, name.len, value.at, value.len);
}

// Cancels a job with the commit. It needs the capability `signal:QUEUE`.
// queue: a job queue
// id: the job, which need not exist yet
PARLEY_CHECKED int32_t parley_job_cancel(parley_bytes queue, parley_bytes id) {
	return parley_v1_job_cancel(queue.at, queue.len, id.at, id.len);
}

// Returns the next instruction. If it does not fit, the next call returns it again.
// buf: for kind, function, command and the length of the text (32 bits each), the function's clock in Unix milliseconds (64
// bits), all little-endian; then the text, and the data
static inline parley_bytes parley_workflow_next(void) {
	PARLEY_READ(parley_v1_workflow_next(buf, buf_len));
}

// Makes a command of the current function.
// kind: see the table
// name: of the step, sleep, signal, child or change
// queue: of a child
// data: an input, a result or a message
// number: see the table
PARLEY_CHECKED int32_t parley_workflow_do(uint32_t kind, parley_bytes name, parley_bytes queue, parley_bytes data, int64_t number) {
	return parley_v1_workflow_do(kind, name.at, name.len, queue.at, queue.len, data.at, data.len, number);
}

#endif
