;; Data segments with up to 32 zeroes between them become one, whatever their order.
(module
  (memory 1)
  (data (i32.const 140) "behind")
  (data (i32.const 100) "a")
  (data (i32.const 101) "")
  (data (i32.const 104) "b")
  (data (i32.const 179) "far"))
