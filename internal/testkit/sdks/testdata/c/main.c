// The handler of the behaviour suite in C: see ../go/main.go.
#include "parley.h"

#define T(literal) PARLEY_TEXT(literal)
#define NONE PARLEY_NONE

static parley_bytes decimal(int64_t n) {
	uint64_t rest = n < 0 ? -(uint64_t)n : (uint64_t)n;
	uint8_t *end = (uint8_t *)parley_alloc(20) + 20, *at = end;
	do *--at = '0' + rest % 10;
	while (rest /= 10);
	if (n < 0) *--at = '-';
	return parley_of(at, end - at);
}

static parley_bytes join(parley_bytes a, parley_bytes b) {
	uint8_t *all = parley_alloc(a.len + 1 + b.len);
	for (uint32_t i = 0; i < a.len; i++) all[i] = a.at[i];
	all[a.len] = ' ';
	for (uint32_t i = 0; i < b.len; i++) all[a.len + 1 + i] = b.at[i];
	return parley_of(all, a.len + 1 + b.len);
}

static int32_t everything(void) {
	parley_bytes left = parley_state_get(T("left")), longer = parley_of(parley_alloc(left.len + 1), left.len + 1);
	for (uint32_t i = 0; i < left.len; i++) ((uint8_t *)longer.at)[i] = left.at[i];
	((uint8_t *)longer.at)[left.len] = '!';
	parley_bytes list = parley_add_property(parley_add_property(NONE, T("a"), T("1")), T("b"), T("2"));
	parley_bytes dialog = parley_dialog_begin(T("//shop/Inventory"), T("//shop/Audit"), NONE, NONE, -1);
	if (dialog.error) return PARLEY_ROLLBACK;
	PARLEY_TRY(parley_state_put(T("left"), longer));
	PARLEY_TRY(parley_state_delete(T("gone")));
	PARLEY_TRY(parley_dialog_send(dialog, T("//shop/Note"), list, T("first")));
	PARLEY_TRY(parley_dialog_end(dialog));
	PARLEY_TRY(parley_timer_after(NONE, 1500));
	PARLEY_TRY(parley_timer_cron(NONE, T("@daily"), T("Europe/Stockholm")));
	PARLEY_TRY(parley_timer_cancel(NONE));
	PARLEY_TRY(parley_dialog_move(NONE, T("g-9")));
	PARLEY_TRY(parley_send_property(T("qty"), PARLEY_PROPERTY_INTEGER, T("9")));
	PARLEY_TRY(parley_send_field(PARLEY_FIELD_SUBJECT, T("order")));
	PARLEY_TRY(parley_queue_send(T("triaged"), T("//t"), T("m"), T("s"), list, T("second"), 1000, 2000));
	PARLEY_TRY(parley_dialog_end_error(NONE, 127, T("enough")));
	return PARLEY_COMMIT;
}

static int32_t facts(void) {
	parley_bytes json = parley_message_json(0, T("{a}")); // {"a":7}
	if (json.error) return PARLEY_ROLLBACK;
	parley_bytes text = decimal(parley_message_count());
	text = join(text, parley_message_field(0, PARLEY_FIELD_MESSAGE_ID));
	text = join(text, parley_message_field(0, PARLEY_FIELD_SESSION_ID));
	text = join(text, parley_message_field(0, PARLEY_FIELD_KIND));
	text = join(text, parley_message_field(0, PARLEY_FIELD_GROUP));
	text = join(text, decimal(parley_message_number(0, PARLEY_NUMBER_SEQUENCE)));
	text = join(text, decimal(parley_message_number(0, PARLEY_NUMBER_MESSAGE_SEQUENCE)));
	text = join(text, parley_message_property(0, T("名")));
	text = join(text, parley_config(T("greeting")));
	text = join(text, parley_state_get(T("none")).error == PARLEY_ERR_NOT_FOUND ? T("false") : T("true"));
	text = join(text, parley_of(json.at + 5, json.len - 6));
	text = join(text, decimal(parley_traceparent().len));
	parley_log(PARLEY_LEVEL_WARN, join(text, decimal(parley_now())));
	return PARLEY_COMMIT;
}

static int32_t sort(void) {
	for (int32_t i = 0; i < parley_message_count(); i++) {
		parley_bytes body = parley_message_body(i);
		if (parley_same(body, T("bad")))
			PARLEY_TRY(parley_message_dead_letter(i, T("Bad"), T("it is bad")));
		else if (parley_same(body, T("busy")))
			PARLEY_TRY(parley_message_retry(i, T("it is busy"), 1500));
		else if (parley_same(body, T("later")))
			PARLEY_TRY(parley_message_defer(i));
		else
			PARLEY_TRY(parley_queue_send(T("own"), NONE, NONE, NONE, NONE, body, 0, 0));
	}
	return PARLEY_COMMIT;
}

static int32_t own(parley_bytes body) { return parley_queue_send(T("own"), NONE, NONE, NONE, NONE, body, 0, 0); }

static int32_t nowhere(void) { return parley_queue_send(T("nowhere"), NONE, NONE, NONE, NONE, NONE, 0, 0); }

static int32_t call(void) {
	parley_bytes headers = parley_add_property(NONE, T("Idempotency-Key"), parley_message_key(0, T("charge")));
	parley_response response = parley_http(T("POST"), parley_message_body(0), headers, T("ping"));
	if (response.status != 200) return PARLEY_ROLLBACK;
	parley_bytes kind = NONE;
	for (parley_bytes name; name = parley_cut(&response.headers), !name.error;) {
		parley_bytes value = parley_cut(&response.headers);
		if (parley_same(name, T("A-Kind"))) kind = value;
	}
	PARLEY_TRY(parley_queue_send(T("own"), kind, NONE, NONE, NONE, response.body, 0, 0));
	return PARLEY_COMMIT;
}

static int32_t query(void) {
	parley_bytes params = parley_add_value(parley_add_value(parley_add_value(NONE, T("é")), NONE), T(""));
	parley_rows rows = parley_query(parley_message_body(0), params);
	PARLEY_TRY(rows.count);
	PARLEY_TRY(own(decimal(rows.count * 10 + (int32_t)rows.columns)));
	for (parley_bytes value; value = parley_cut_value(&rows.values), !value.error;) PARLEY_TRY(own(value.at ? value : T("null")));
	return PARLEY_COMMIT;
}

static int32_t handle(void) {
	parley_bytes type = parley_message_field(0, PARLEY_FIELD_TYPE);
	if (parley_same(type, T("everything"))) return everything();
	if (parley_same(type, T("facts"))) return facts();
	if (parley_same(type, T("sort"))) return sort();
	if (parley_same(type, T("call"))) return call();
	if (parley_same(type, T("query"))) return query();
	if (parley_same(type, T("job"))) {
		PARLEY_TRY(parley_job_progress(T("50")));
		PARLEY_TRY(parley_job_output(T("page 📄")));
		PARLEY_TRY(parley_job_result(T("{\"pages\":3}")));
		return PARLEY_COMMIT;
	}
	if (parley_same(type, T("postpone"))) {
		PARLEY_TRY(parley_postpone(1500));
		return PARLEY_ROLLBACK;
	}
	if (parley_same(type, T("refused"))) PARLEY_TRY(nowhere());
	if (parley_same(type, T("spans"))) {
		PARLEY_TRY(parley_span_attribute(0, T("customer"), PARLEY_PROPERTY_TEXT, T("c-1")));
		parley_span_start(T("outer"));
		int32_t a = parley_span_start(T("a"));
		PARLEY_TRY(parley_span_attribute(a, T("amount"), PARLEY_PROPERTY_INTEGER, T("5")));
		parley_log(PARLEY_LEVEL_INFO, T("in a"));
		PARLEY_TRY(parley_span_set(a, PARLEY_SPAN_ERROR, T("declined")));
		PARLEY_TRY(parley_span_end(a));
		parley_span_start(T("b"));
		return PARLEY_COMMIT;
	}
	if (parley_same(type, T("handled"))) {
		PARLEY_TRY(own(decimal(nowhere())));
		return PARLEY_COMMIT;
	}
	if (parley_same(type, T("fail"))) {
		parley_fail(T("there is no stock"));
		return PARLEY_ROLLBACK;
	}
	if (parley_same(type, T("later"))) {
		parley_fail(T("not yet"));
		PARLEY_TRY(parley_retry_after(1500));
		return PARLEY_ROLLBACK;
	}
	if (parley_same(type, T("dead"))) {
		parley_dead_letter(T("Bad"), T("it is bad"));
		return PARLEY_DEAD_LETTER;
	}
	if (parley_same(type, T("crash"))) {
		parley_fail(T("boom"));
		__builtin_trap();
	}
	if (parley_same(type, T("spin")))
		for (volatile int i = 0;;) i = i + 1;
	if (parley_same(type, T("allocate")))
		for (;;) *(volatile uint8_t *)parley_alloc(1 << 20) = 1;
	if (parley_same(type, T("flood")))
		for (;;) PARLEY_TRY(own(NONE));
	PARLEY_TRY(parley_dialog_send(NONE, type, parley_message_properties(0), parley_message_body(0)));
	return PARLEY_COMMIT;
}

PARLEY_HANDLER(handle)
