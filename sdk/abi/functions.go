package abi

// Function is one import of module parley_v1.
type Function struct {
	Name   string
	Params string // names with types, in order: "index:i32 buf:i32 buf_len:i32"
	Result string // "i32" or "i64"
}

// Functions is every import of version 1, in the order of docs/reference/abi.md.
var Functions = [...]Function{
	{"message_count", "", "i32"},
	{"message_field", "index:i32 field:i32 buf:i32 buf_len:i32", "i32"},
	{"message_number", "index:i32 number:i32 out:i32", "i32"},
	{"message_property", "index:i32 name:i32 name_len:i32 buf:i32 buf_len:i32", "i32"},
	{"message_property_type", "index:i32 name:i32 name_len:i32", "i32"},
	{"message_properties", "index:i32 buf:i32 buf_len:i32", "i32"},
	{"message_body", "index:i32 buf:i32 buf_len:i32", "i32"},
	{"message_json", "index:i32 spec:i32 spec_len:i32 buf:i32 buf_len:i32", "i32"},
	{"message_json_offset", "index:i32", "i32"},

	{"dialog_begin", "from:i32 from_len:i32 to:i32 to_len:i32 contract:i32 contract_len:i32 group:i32 group_len:i32 lifetime_ms:i64 buf:i32 buf_len:i32", "i32"},
	{"dialog_send", "conversation:i32 conversation_len:i32 type:i32 type_len:i32 props:i32 props_len:i32 body:i32 body_len:i32", "i32"},
	{"dialog_end", "conversation:i32 conversation_len:i32", "i32"},
	{"dialog_end_error", "conversation:i32 conversation_len:i32 code:i32 text:i32 text_len:i32", "i32"},
	{"dialog_move", "conversation:i32 conversation_len:i32 group:i32 group_len:i32", "i32"},
	{"dialog_retained", "conversation:i32 conversation_len:i32", "i32"},

	{"timer_after", "conversation:i32 conversation_len:i32 after_ms:i64", "i32"},
	{"timer_cron", "conversation:i32 conversation_len:i32 spec:i32 spec_len:i32 zone:i32 zone_len:i32", "i32"},
	{"timer_cancel", "conversation:i32 conversation_len:i32", "i32"},

	{"state_get", "key:i32 key_len:i32 buf:i32 buf_len:i32", "i32"},
	{"state_put", "key:i32 key_len:i32 value:i32 value_len:i32", "i32"},
	{"state_delete", "key:i32 key_len:i32", "i32"},

	{"queue_send", "queue:i32 queue_len:i32 type:i32 type_len:i32 id:i32 id_len:i32 session:i32 session_len:i32 props:i32 props_len:i32 body:i32 body_len:i32 delay_ms:i64 ttl_ms:i64", "i32"},
	{"topic_publish", "topic:i32 topic_len:i32 type:i32 type_len:i32 id:i32 id_len:i32 session:i32 session_len:i32 props:i32 props_len:i32 body:i32 body_len:i32 delay_ms:i64 ttl_ms:i64", "i32"},

	{"send_property", "name:i32 name_len:i32 type:i32 value:i32 value_len:i32", "i32"},
	{"send_field", "field:i32 text:i32 text_len:i32", "i32"},

	{"queue_peek", "queue:i32 queue_len:i32 from:i64 max:i32", "i32"},
	{"conversation_end", "queue:i32 queue_len:i32 conversation:i32 conversation_len:i32 code:i32 text:i32 text_len:i32", "i32"},
	{"queue_enable", "queue:i32 queue_len:i32 epoch:i64", "i32"},

	{"dead_letter", "reason:i32 reason_len:i32 description:i32 description_len:i32", "i32"},
	{"message_dead_letter", "index:i32 reason:i32 reason_len:i32 description:i32 description_len:i32", "i32"},
	{"message_defer", "index:i32", "i32"},
	{"message_retry", "index:i32 text:i32 text_len:i32 pause_ms:i64", "i32"},
	{"retry_after", "pause_ms:i64", "i32"},
	{"fail", "text:i32 text_len:i32", "i32"},

	{"log", "level:i32 text:i32 text_len:i32", "i32"},
	{"config", "key:i32 key_len:i32 buf:i32 buf_len:i32", "i32"},
	{"secret", "name:i32 name_len:i32 buf:i32 buf_len:i32", "i32"},
	{"now", "", "i64"},
	{"random", "buf:i32 buf_len:i32", "i32"},
	{"traceparent", "buf:i32 buf_len:i32", "i32"},

	{"span_start", "name:i32 name_len:i32", "i32"},
	{"span_end", "span:i32", "i32"},
	{"span_attribute", "span:i32 key:i32 key_len:i32 type:i32 value:i32 value_len:i32", "i32"},
	{"span_set", "span:i32 field:i32 text:i32 text_len:i32", "i32"},
	{"span_get", "span:i32 field:i32 buf:i32 buf_len:i32", "i32"},
	{"span_event", "span:i32 name:i32 name_len:i32 attributes:i32 attributes_len:i32 time_ns:i64", "i32"},
	{"span_link", "span:i32 context:i32 context_len:i32 attributes:i32 attributes_len:i32", "i32"},
	{"metric_record", "kind:i32 name:i32 name_len:i32 amount:i32 amount_len:i32 attributes:i32 attributes_len:i32 details:i32 details_len:i32", "i32"},

	{"http_start", "method:i32 method_len:i32 url:i32 url_len:i32 headers:i32 headers_len:i32 body:i32 body_len:i32", "i32"},
	{"http_wait", "call:i32 wait_ms:i64", "i32"},
	{"http_read", "call:i32 part:i32 buf:i32 buf_len:i32", "i32"},
	{"http_close", "call:i32", "i32"},
	{"message_key", "index:i32 label:i32 label_len:i32 buf:i32 buf_len:i32", "i32"},
	{"postpone", "pause_ms:i64", "i32"},

	{"sql_database", "buf:i32 buf_len:i32", "i32"},
	{"sql_run", "text:i32 text_len:i32 params:i32 params_len:i32", "i32"},
	{"sql_read", "buf:i32 buf_len:i32", "i32"},

	{"compute_run", "operation:i32 operation_len:i32 params:i32 params_len:i32 input:i32 input_len:i32", "i32"},
	{"compute_read", "buf:i32 buf_len:i32", "i32"},

	{"job_result", "value:i32 value_len:i32", "i32"},
	{"job_progress", "value:i32 value_len:i32", "i32"},
	{"job_output", "chunk:i32 chunk_len:i32", "i32"},
	{"job_signal", "queue:i32 queue_len:i32 id:i32 id_len:i32 name:i32 name_len:i32 value:i32 value_len:i32", "i32"},
	{"job_cancel", "queue:i32 queue_len:i32 id:i32 id_len:i32", "i32"},

	{"workflow_next", "buf:i32 buf_len:i32", "i32"},
	{"workflow_do", "kind:i32 name:i32 name_len:i32 queue:i32 queue_len:i32 data:i32 data_len:i32 number:i64", "i32"},
}

// Lookup returns the function of that name.
func Lookup(name string) (Function, bool) {
	for _, f := range Functions {
		if f.Name == name {
			return f, true
		}
	}
	return Function{}, false
}
