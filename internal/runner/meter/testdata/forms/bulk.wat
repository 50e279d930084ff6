;; Bulk instructions pay by their length, through a spare local; long fills and copies of memory are made in
;; pieces by a function of ours. memory.grow has a flat price. table.grow pays by what the table can
;; have at most.
(module
  (type (func (param i32 i32 i32)))
  (type (func (result i32)))
  (table 1 100 funcref)
  (memory 1)
  (func (type 0)
    local.get 0
    local.get 1
    local.get 2
    memory.fill)
  (func (type 1)
    i32.const 1
    memory.grow)
  (func (type 1)
    ref.null func
    i32.const 7
    table.grow 0))
