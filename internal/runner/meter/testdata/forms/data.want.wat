(module
  (type (func))
  (import "__rt" "checkpoint" (func (type 0)))
  (memory 1)
  (global (mut i64) (i64.const 0))
  (export "__rt.counter" (global 0))
  (data (i32.const 100) "a\00\00\00b")
  (data (i32.const 140) "behind")
  (data (i32.const 179) "far"))
