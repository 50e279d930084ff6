;; A handler that starts only if its secret KEY begins with "y". Otherwise it traps after 2.1 s, later than serve waits for plugins.
(module
  (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll_oneoff (param i32 i32 i32 i32) (result i32)))
  (import "parley_v1" "secret" (func $secret (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1)
  (data (i32.const 128) "KEY")
  (func (export "_initialize")
    (drop (call $secret (i32.const 128) (i32.const 3) (i32.const 256) (i32.const 64)))
    (if (i32.eq (i32.load8_u (i32.const 256)) (i32.const 121)) (then return))
    (i64.store (i32.const 24) (i64.const 2100000000)) ;; the timeout of a clock subscription at 0
    (drop (call $poll_oneoff (i32.const 0) (i32.const 64) (i32.const 1) (i32.const 96)))
    unreachable)
  (func (export "parley_handle") (result i32) (i32.const 0)))
