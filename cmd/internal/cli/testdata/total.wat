;; total sends {"total":12,"currency":"SEK"} to the queue invoices for each unit. Make it anew with wat2wasm total.wat.
(module
  (import "parley_v1" "queue_send" (func $send
    (param i32 i32 i32 i32 i32 i32 i32 i32 i32 i32 i32 i32 i64 i64) (result i32)))
  (memory (export "memory") 1)
  (data (i32.const 0) "invoices{\"total\":12,\"currency\":\"SEK\"}")
  (func (export "parley_handle") (result i32)
    (i32.ne (i32.const 0) (call $send
      (i32.const 0) (i32.const 8)                                                          ;; queue
      (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0)  ;; type, id, session
      (i32.const 0) (i32.const 0)                                                          ;; properties
      (i32.const 8) (i32.const 29)                                                         ;; body
      (i64.const 0) (i64.const 0)))))                                                      ;; delay, time to live
