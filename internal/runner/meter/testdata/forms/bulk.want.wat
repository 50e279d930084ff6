(module
  (type (func (param i32 i32 i32)))
  (type (func (result i32)))
  (type (func))
  (type (func (param i32 i32 i32)))
  (import "__rt" "checkpoint" (func (type 2)))
  (table 1 100 funcref)
  (memory 1)
  (global (mut i64) (i64.const 0))
  (export "__rt.counter" (global 0))
  (func (type 0) (local i32)
    local.get 0
    local.get 1
    local.get 2
    local.tee 3
    local.get 3
    i32.const 65536
    i32.gt_u
    if (type 3)
      call 4
    else
      local.tee 3
      global.get 0
      local.get 3
      i64.extend_i32_u
      i64.const 4
      i64.shr_u
      i64.sub
      global.set 0
      global.get 0
      i64.const 0
      i64.lt_s
      if
        call 0
      end
      memory.fill
    end)
  (func (type 1)
    global.get 0
    i64.const 10001
    i64.sub
    global.set 0
    global.get 0
    i64.const 0
    i64.lt_s
    if
      call 0
    end
    i32.const 1
    memory.grow)
  (func (type 1) (local i32)
    ref.null func
    i32.const 7
    local.tee 0
    global.get 0
    local.get 0
    i32.const 0
    local.get 0
    i32.const 100
    i32.le_u
    select
    i64.extend_i32_u
    i64.const 4
    i64.shr_u
    i64.sub
    global.set 0
    global.get 0
    i64.const 0
    i64.lt_s
    if
      call 0
    end
    table.grow 0)
  ;; More than 64 KiB: traps before anything is written, else fills from the end in pieces, each with a charge of its own.
  (func (type 3)
    global.get 0
    i64.const 4121
    i64.sub
    global.set 0
    global.get 0
    i64.const 0
    i64.lt_s
    if
      call 0
    end
    local.get 0
    i64.extend_i32_u
    local.get 2
    i64.extend_i32_u
    i64.add
    memory.size
    i64.extend_i32_u
    i64.const 16
    i64.shl
    i64.gt_u
    if
      local.get 0
      local.get 1
      local.get 2
      memory.fill
    end
    loop
      global.get 0
      i64.const 4116
      i64.sub
      global.set 0
      global.get 0
      i64.const 0
      i64.lt_s
      if
        call 0
      end
      local.get 2
      i32.const 65536
      i32.sub
      local.set 2
      local.get 0
      local.get 2
      i32.add
      local.get 1
      i32.const 65536
      memory.fill
      local.get 2
      i32.const 65536
      i32.gt_u
      br_if 0
    end
    local.get 0
    local.get 1
    local.get 2
    memory.fill))
