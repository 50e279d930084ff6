;; The adapter makes the QuickJS library an ABI v1 handler. engine.mjs links these fields with the engine, together with one
;; binding for each function of the ABI.
;;
;; A JSValue is an i64 whose upper half is its tag: 0 integer, 1 boolean, 3 undefined, 6 exception, -1 object.
;; A function named $native.NAME has the signature of a JSCFunction, and runtime/host.ts calls it as host.NAME.

;; The snapshot sets the initial values of the mutable globals.
(global $rt (mut i32) (i32.const 0))
(global $ctx (mut i32) (i32.const 0))
(global $seeds (mut i32) (i32.const 0))   ;; see findSeeds in snapshot.mjs
(global $firstSeed (mut i64) (i64.const 0)) ;; the state of Math.random before the top level ran
(global $onStart (mut i64) (i64.const 0))
(global $onHandle (mut i64) (i64.const 0))
(global $onRejection (mut i64) (i64.const 0))
(global $onStop (mut i64) (i64.const 0))
(global $cell (mut i32) (i32.const 0))    ;; 128 bytes for out parameters
(global $scratch (mut i32) (i32.const 0)) ;; for short values from the host
(global $length (mut i32) (i32.const 0))  ;; the second result of $bytesOf and $part
(global $deepStack (mut i32) (i32.const 0))  ;; see $onDeepStack
(global $DEEP_STACK i32 (i32.const 2097152))
(global $STACK_RESERVE i32 (i32.const 131072))
(global $SCRATCH i32 (i32.const 2048))
(global $UNDEFINED i64 (i64.const 0x300000000))
(global $EXCEPTION i64 (i64.const 0x600000000))

;; The engine's imports, in its order, and then $growOrTrap and $onDeepStack: engine.mjs counts on these being the first functions.
;; The time zone is UTC, and the adapter enables none of the other callbacks.
(func $env.host_get_timezone_offset (param i32 i32) (result i32) (i32.const 0))
(func $env.host_interrupt (result i32) (i32.const 0))
(func $env.host_promise_rejection (param i32 i32 i32) (unreachable))
(func $env.host_module_normalize (param i32 i32) (result i32) (unreachable))
(func $env.host_module_load (param i32 i32) (result i32) (unreachable))
(func $env.host_call (param i32 i32 i32 i32 i32) (result i32) (unreachable))

;; Replaces memory.grow. The host reports a trap after a rejected growth as MemoryLimitExceeded, and a script cannot catch it.
(func $growOrTrap (param $pages i32) (result i32)
  (local.set $pages (memory.grow (local.get $pages)))
  (if (i32.eq (local.get $pages) (i32.const -1)) (then (unreachable)))
  (local.get $pages))

;; The engine's own stack is enough for about 3,000 calls. When it runs low, the interpreter goes on here with a larger one from the heap,
;; which costs the instances that never get this far nothing. Global 0 is the stack pointer.
(func $onDeepStack (param i32 i64 i64 i64 i32 i32 i32) (result i64) (local $before i32)
  (if (i32.eqz (global.get $deepStack)) (then (global.set $deepStack (call $malloc (global.get $DEEP_STACK)))))
  (local.set $before (global.get 0))
  (call $useStack (i32.and (i32.add (global.get $deepStack) (global.get $DEEP_STACK)) (i32.const -16)))
  (call $interpreter (local.get 0) (local.get 1) (local.get 2) (local.get 3) (local.get 4) (local.get 5) (local.get 6))
  (call $useStack (global.get $STACK_TOP))
  (global.set 0 (local.get $before)))

(func $useStack (param $top i32)
  (global.set 0 (local.get $top))
  (call $JS_UpdateStackTop (global.get $rt))
  (call $limitStack))

(func $tagOf (param $value i64) (result i32) (i32.wrap_i64 (i64.shr_s (local.get $value) (i64.const 32))))
(func $integer (param $n i32) (result i64) (i64.extend_i32_u (local.get $n)))
(func $boolean (param $n i32) (result i64) (i64.or (i64.const 0x100000000) (call $integer (local.get $n))))

(func $orTrap (param $value i64) (result i64)
  (if (i64.eq (local.get $value) (global.get $EXCEPTION)) (then (unreachable)))
  (local.get $value))

(func $int64Of (param $value i64) (result i64)
  (if (i32.eqz (call $tagOf (local.get $value))) (then (return (i64.extend_i32_s (i32.wrap_i64 (local.get $value))))))
  (if (call $JS_ToInt64Ext (global.get $ctx) (global.get $cell) (local.get $value)) (then (unreachable)))
  (i64.load (global.get $cell)))

;; Returns the address of a Uint8Array's bytes or of a string as UTF-8, and sets $length. Undefined is empty. 0 means that it has thrown.
(func $bytesOf (param $value i64) (result i32) (local $at i32)
  (if (i64.eq (local.get $value) (global.get $UNDEFINED)) (then
    (global.set $length (i32.const 0))
    (return (global.get $cell))))
  (local.set $at (if (result i32) (i32.eq (call $tagOf (local.get $value)) (i32.const -1))
    (then (call $JS_GetUint8Array (global.get $ctx) (global.get $cell) (local.get $value)))
    (else (call $JS_ToCStringLen2 (global.get $ctx) (global.get $cell) (local.get $value) (i32.const 0)))))
  (global.set $length (i32.load (global.get $cell)))
  (local.get $at))

;; Frees what $bytesOf returned for a value.
(func $release (param $value i64) (param $at i32)
  (if (i32.eqz (local.get $at)) (then (return)))
  (if (i64.eq (local.get $value) (global.get $UNDEFINED)) (then (return)))
  (if (i32.ne (call $tagOf (local.get $value)) (i32.const -1)) (then (call $JS_FreeCString (global.get $ctx) (local.get $at)))))

;; Makes a result of the host a JSValue: its error code, or the bytes as a Uint8Array or a string.
(func $valueOf (param $at i32) (param $n i32) (param $asBytes i32) (result i64)
  (if (i32.lt_s (local.get $n) (i32.const 0)) (then (return (call $integer (local.get $n)))))
  (if (result i64) (local.get $asBytes)
    (then (call $JS_NewUint8ArrayCopy (global.get $ctx) (local.get $at) (local.get $n)))
    (else (call $JS_NewStringLen (global.get $ctx) (local.get $at) (local.get $n)))))

;; Copies a part of the payload to the heap, and sets $length. The payload is a passive segment, so unused parts cost an instance nothing.
;; It begins with the offset and length of each part.
(func $part (param $index i32) (result i32)
  (memory.init $payload (global.get $cell) (i32.shl (local.get $index) (i32.const 3)) (i32.const 8))
  (global.set $length (i32.load offset=4 (global.get $cell)))
  (call $copyPayload (i32.load (global.get $cell)) (global.get $length)))

(func $copyPayload (param $offset i32) (param $size i32) (result i32) (local $at i32)
  (local.set $at (call $malloc (i32.add (local.get $size) (i32.const 1))))
  (memory.init $payload (local.get $at) (local.get $offset) (local.get $size))
  (local.get $at))

;; Returns the code of a part that is bytecode. If preload.mjs has read it already, the part is the 8 bytes of the result.
(func $readCode (export "readCode") (param $index i32) (result i64) (local $at i32) (local $code i64)
  (local.set $at (call $part (local.get $index)))
  (local.set $code (if (result i64) (i32.eq (global.get $length) (i32.const 8))
    (then (i64.load (local.get $at)))
    (else (call $orTrap (call $JS_ReadObject (global.get $ctx) (local.get $at) (global.get $length) (i32.const 1))))))
  (memory.fill (local.get $at) (i32.const 0) (global.get $length)) ;; or a snapshot would keep the copy
  (call $free (local.get $at))
  (local.get $code))

;; Loading code makes few cycles, and a collection each time that the heap has grown by half would find only live objects. So the first
;; one waits until the heap has grown by several times the size of the plugin's bytecode, which is the first part.
(func $deferCollection (export "deferCollection")
  (memory.init $payload (global.get $cell) (i32.const 4) (i32.const 4))
  (call $JS_SetGCThreshold (global.get $rt) (i32.add (call $JS_GetGCThreshold (global.get $rt)) (i32.mul (i32.load (global.get $cell)) (i32.const 8)))))

;; Runs a part that is bytecode. The result of a module is a promise.
(func $evaluate (param $index i32) (result i64) (local $code i64)
  (local.set $code (call $readCode (local.get $index)))
  (if (call $JS_ResolveModule (global.get $ctx) (local.get $code)) (then (return (global.get $EXCEPTION))))
  (call $JS_EvalFunction (global.get $ctx) (local.get $code)))

(func $runPart (export "runPart") (param $index i32) (drop (call $orTrap (call $evaluate (local.get $index)))))

(func $native.evaluatePart (param i32 i64 i32) (param $argv i32) (result i64)
  (call $evaluate (i32.load (local.get $argv))))

(func $native.readPart (param i32 i64 i32) (param $argv i32) (result i64) (local $at i32)
  (local.set $at (call $part (i32.wrap_i64 (call $int64Of (i64.load (local.get $argv))))))
  (call $valueOf (local.get $at) (global.get $length) (i32.const 1))
  (call $free (local.get $at)))

(func $native.readRange (param i32 i64 i32) (param $argv i32) (result i64) (local $start i32) (local $size i32) (local $at i32)
  (local.set $start (i32.wrap_i64 (call $int64Of (i64.load offset=8 (local.get $argv)))))
  (local.set $size (i32.sub (i32.wrap_i64 (call $int64Of (i64.load offset=16 (local.get $argv)))) (local.get $start)))
  (memory.init $payload (global.get $cell) (i32.shl (i32.load (local.get $argv)) (i32.const 3)) (i32.const 4))
  (local.set $at (call $copyPayload (i32.add (i32.load (global.get $cell)) (local.get $start)) (local.get $size)))
  (call $valueOf (local.get $at) (local.get $size) (i32.const 1))
  (call $free (local.get $at)))

;; Converts between a string and its UTF-8 bytes.
(func $native.transcode (param i32 i64 i32) (param $argv i32) (result i64) (local $value i64) (local $at i32)
  (local.set $value (i64.load (local.get $argv)))
  (local.set $at (call $bytesOf (local.get $value)))
  (if (i32.eqz (local.get $at)) (then (return (global.get $EXCEPTION))))
  (call $valueOf (local.get $at) (global.get $length) (i32.ne (call $tagOf (local.get $value)) (i32.const -1)))
  (call $release (local.get $value) (local.get $at)))

;; Reports whether a string or bytes contain a text that is not empty. The engine's includes takes ten times as long for each character.
(func $native.contains (param i32 i64 i32) (param $argv i32) (result i64)
  (local $text i32) (local $size i32) (local $start i32) (local $at i32) (local $last i32) (local $i i32)
  (local.set $text (call $bytesOf (i64.load offset=8 (local.get $argv))))
  (local.set $size (global.get $length))
  (local.set $at (local.tee $start (call $bytesOf (i64.load (local.get $argv)))))
  (if (i32.or (i32.eqz (local.get $text)) (i32.eqz (local.get $at))) (then (unreachable)))
  (local.set $last (i32.add (local.get $at) (global.get $length)))
  (block $done (loop $next
    (br_if $done (i32.eq (local.get $i) (local.get $size)))
    (br_if $done (i32.gt_u (i32.add (local.get $at) (local.get $size)) (local.get $last)))
    (if (i32.eq (i32.load8_u (i32.add (local.get $at) (local.get $i))) (i32.load8_u (i32.add (local.get $text) (local.get $i))))
      (then (local.set $i (i32.add (local.get $i) (i32.const 1))))
      (else (local.set $i (i32.const 0)) (local.set $at (i32.add (local.get $at) (i32.const 1)))))
    (br $next)))
  (call $release (i64.load (local.get $argv)) (local.get $start))
  (call $release (i64.load offset=8 (local.get $argv)) (local.get $text))
  (call $boolean (i32.eq (local.get $i) (local.get $size))))

;; Reports whether a string has only the characters from space to tilde.
(func $native.isPrintable (param i32 i64 i32) (param $argv i32) (result i64) (local $at i32) (local $left i32)
  (local.set $at (call $bytesOf (i64.load (local.get $argv))))
  (if (i32.eqz (local.get $at)) (then (return (global.get $EXCEPTION))))
  (local.set $left (global.get $length))
  (block $done (loop $next
    (br_if $done (i32.eqz (local.get $left)))
    (br_if $done (i32.gt_u (i32.sub (i32.load8_u (i32.sub (i32.add (local.get $at) (local.get $left)) (i32.const 1))) (i32.const 32)) (i32.const 94)))
    (local.set $left (i32.sub (local.get $left) (i32.const 1)))
    (br $next)))
  (call $release (i64.load (local.get $argv)) (local.get $at))
  (call $boolean (i32.eqz (local.get $left))))

;; Joins an array's items, each with its length in front. An integer item is written as a length without content.
(func $native.packList (param i32 i64 i32) (param $argv i32) (result i64)
  (local $items i64) (local $item i64) (local $i i32) (local $at i32) (local $n i32) (local $prefix i32) (local $list i32) (local $size i32)
  (local.set $items (i64.load (local.get $argv)))
  (local.set $list (call $malloc (i32.const 1)))
  (block $done (loop $next
    (local.set $item (call $JS_GetPropertyUint32 (global.get $ctx) (local.get $items) (local.get $i)))
    (br_if $done (i64.eq (local.get $item) (global.get $UNDEFINED)))
    (if (call $tagOf (local.get $item))
      (then
        (if (i32.eqz (local.tee $at (call $bytesOf (local.get $item)))) (then
          (call $JS_FreeValue (global.get $ctx) (local.get $item))
          (call $free (local.get $list))
          (return (global.get $EXCEPTION))))
        (local.set $prefix (local.tee $n (global.get $length))))
      (else (local.set $at (i32.const 0)) (local.set $n (i32.const 0)) (local.set $prefix (i32.wrap_i64 (local.get $item)))))
    (local.set $list (call $realloc (local.get $list) (i32.add (local.get $size) (i32.add (local.get $n) (i32.const 4)))))
    (i32.store (i32.add (local.get $list) (local.get $size)) (local.get $prefix))
    (local.set $size (i32.add (local.get $size) (i32.const 4)))
    (memory.copy (i32.add (local.get $list) (local.get $size)) (local.get $at) (local.get $n))
    (local.set $size (i32.add (local.get $size) (local.get $n)))
    (call $release (local.get $item) (local.get $at))
    (call $JS_FreeValue (global.get $ctx) (local.get $item))
    (local.set $i (i32.add (local.get $i) (i32.const 1)))
    (br $next)))
  (call $valueOf (local.get $list) (local.get $size) (i32.const 1))
  (call $free (local.get $list)))

(func $native.runJobs (param i32 i64 i32 i32) (result i64) (local $ran i32)
  (loop $next
    (local.set $ran (call $JS_ExecutePendingJob (global.get $rt) (global.get $cell)))
    (br_if $next (i32.gt_s (local.get $ran) (i32.const 0))))
  (select (global.get $EXCEPTION) (global.get $UNDEFINED) (local.get $ran)))

(func $native.hasJobs (param i32 i64 i32 i32) (result i64) (call $boolean (call $JS_IsJobPending (global.get $rt))))

;; Sleeps for a number of milliseconds, with one relative subscription to the monotonic clock.
(func $native.sleep (param i32 i64 i32) (param $argv i32) (result i64) (local $ms i64)
  (local.set $ms (call $int64Of (i64.load (local.get $argv))))
  (memory.fill (global.get $cell) (i32.const 0) (i32.const 48))
  (i32.store offset=16 (global.get $cell) (i32.const 1))
  (i64.store offset=24 (global.get $cell) (i64.mul (local.get $ms) (i64.const 1000000)))
  (call $integer (call $poll_oneoff
    (global.get $cell) (i32.add (global.get $cell) (i32.const 48)) (i32.const 1) (i32.add (global.get $cell) (i32.const 80)))))

(func $native.isProxy (param i32 i64 i32) (param $argv i32) (result i64) (call $boolean (call $JS_IsProxy (i64.load (local.get $argv)))))

(func $native.memoryPages (param i32 i64 i32 i32) (result i64) (call $integer (memory.size)))

;; Collects cycles if the heap is larger than a size. Returns its size afterwards, or 0 if it was not larger. The engine has no quick way to
;; ask for the size, but it compares that with the threshold for each new object, and after a collection sets it to 1.5 times the size.
(func $native.collectAbove (param i32 i64 i32) (param $argv i32) (result i64) (local $size i32) (local $usual i32) (local $next i32)
  (local.set $usual (call $JS_GetGCThreshold (global.get $rt)))
  (call $JS_SetGCThreshold (global.get $rt) (local.tee $size (i32.wrap_i64 (call $int64Of (i64.load (local.get $argv))))))
  (call $JS_FreeValue (global.get $ctx) (call $JS_NewObject (global.get $ctx)))
  (if (i32.eq (local.tee $next (call $JS_GetGCThreshold (global.get $rt))) (local.get $size)) (then
    (call $JS_SetGCThreshold (global.get $rt) (local.get $usual))
    (return (call $integer (i32.const 0)))))
  (call $integer (i32.shl (i32.div_u (local.get $next) (i32.const 3)) (i32.const 1))))

(func $native.addressOf (param i32 i64 i32) (param $argv i32) (result i64) (call $integer (call $bytesOf (i64.load (local.get $argv)))))

;; For runtime/continuations.ts.
(func $native.pointerOf (param i32 i64 i32) (param $argv i32) (result i64) (call $integer (i32.load (local.get $argv))))
(func $native.callWithObjectAt (param i32 i64 i32) (param $argv i32) (result i64)
  (i64.store (global.get $cell) (i64.or (i64.const 0xffffffff00000000) (i64.load32_u offset=8 (local.get $argv))))
  (call $callWith (i64.load (local.get $argv)) (i32.const 1)))
(func $native.peek (param i32 i64 i32) (param $argv i32) (result i64) (call $integer (i32.load (i32.load (local.get $argv)))))

;; wasi.mjs generates $callWasi.
(func $native.wasi (param i32 i64 i32) (param $argv i32) (result i64)
  (call $integer (call $callWasi (i32.load (local.get $argv)) (call $bytesOf (i64.load offset=8 (local.get $argv))))))

(func $native.trap (param i32 i64 i32 i32) (result i64) (unreachable))

;; JS_Call copies its arguments before it runs a script, so they can be passed in $cell.
(func $callWith (param $function i64) (param $count i32) (result i64)
  (call $orTrap (call $JS_Call (global.get $ctx) (local.get $function) (global.get $UNDEFINED) (local.get $count) (global.get $cell))))

;; The callback may fail at the end of the stack, where there is no room to run it: the limit is lifted meanwhile.
(func $trackRejection (param i32) (param $promise i64) (param $reason i64) (param $handled i32) (param i32)
  (i64.store (global.get $cell) (local.get $promise))
  (i64.store offset=8 (global.get $cell) (local.get $reason))
  (i64.store offset=16 (global.get $cell) (call $integer (local.get $handled)))
  (call $JS_SetMaxStackSize (global.get $rt) (i32.const 0))
  (drop (call $callWith (global.get $onRejection) (i32.const 3)))
  (call $limitStack))

;; The engine throws a RangeError when only the reserve is left of the stack in use, which leaves room to build the error.
(func $limitStack
  (call $JS_SetMaxStackSize (global.get $rt) (i32.sub
    (select (global.get $DEEP_STACK) (global.get $STACK_TOP) (i32.gt_u (global.get 0) (global.get $STACK_TOP)))
    (global.get $STACK_RESERVE))))

;; Runs only at build time, in snapshot.mjs.
(func $prepare (local $natives i64) (local $hooks i64) (local $i i32)
  (call $_initialize)
  (if (call $qjs_init) (then (unreachable)))
  (global.set $rt (call $qjs_get_runtime_ptr))
  (global.set $ctx (call $qjs_get_context_ptr))
  (global.set $cell (call $calloc (i32.const 1) (i32.const 128)))
  (global.set $scratch (call $malloc (global.get $SCRATCH)))
  (call $limitStack)

  ;; The zeroed $cell serves as the empty name. The engine pads calls with undefined to the declared 8 parameters.
  (local.set $natives (call $JS_NewArray (global.get $ctx)))
  (loop $next
    (drop (call $JS_SetPropertyUint32 (global.get $ctx) (local.get $natives) (local.get $i)
      (call $JS_NewCFunction2 (global.get $ctx) (i32.add (global.get $FIRST_NATIVE) (local.get $i)) (global.get $cell) (i32.const 8) (i32.const 0) (i32.const 0))))
    (br_if $next (i32.lt_u (local.tee $i (i32.add (local.get $i) (i32.const 1))) (global.get $NATIVES))))

  ;; At build time the only part is the runtime: a function from the natives to the hooks of runtime/main.ts.
  (local.set $hooks (call $orTrap (call $evaluate (i32.const 0))))
  (i64.store (global.get $cell) (local.get $natives))
  (local.set $hooks (call $callWith (local.get $hooks) (i32.const 1)))
  (global.set $onStart (call $JS_GetPropertyUint32 (global.get $ctx) (local.get $hooks) (i32.const 0)))
  (global.set $onHandle (call $JS_GetPropertyUint32 (global.get $ctx) (local.get $hooks) (i32.const 1)))
  (global.set $onRejection (call $JS_GetPropertyUint32 (global.get $ctx) (local.get $hooks) (i32.const 2)))
  (global.set $onStop (call $JS_GetPropertyUint32 (global.get $ctx) (local.get $hooks) (i32.const 3)))
  (call $JS_SetHostPromiseRejectionTracker (global.get $rt) (i32.add (global.get $FIRST_NATIVE) (global.get $NATIVES)) (i32.const 0)))

;; Applies the last part of the payload, which is empty or comes from imageOf in preload.mjs. It calls nothing of the engine, whose heap it replaces.
(func $loadImage (local $at i32) (local $end i32) (local $size i32)
  (memory.init $payload (global.get $cell) (i32.const 0) (i32.const 4)) ;; the first part begins where the directory ends
  (memory.init $payload (global.get $cell) (i32.sub (i32.load (global.get $cell)) (i32.const 8)) (i32.const 8))
  (local.set $end (i32.add (local.tee $at (i32.load (global.get $cell))) (i32.load offset=4 (global.get $cell))))
  (if (i32.eq (local.get $at) (local.get $end)) (then (return)))
  (memory.init $payload (global.get $cell) (local.get $at) (i32.const 4))
  (drop (call $growOrTrap (i32.sub (i32.load (global.get $cell)) (memory.size))))
  (local.set $at (i32.add (local.get $at) (i32.const 4)))
  (loop $next
    (memory.init $payload (global.get $cell) (local.get $at) (i32.const 8))
    (local.set $size (i32.load offset=4 (global.get $cell)))
    (memory.init $payload (i32.load (global.get $cell)) (local.tee $at (i32.add (local.get $at) (i32.const 8))) (local.get $size))
    (br_if $next (i32.lt_u (local.tee $at (i32.add (local.get $at) (local.get $size))) (local.get $end)))))

;; Replaces what the engine derived from the clock of the snapshot: its seeds and the origin of performance.now. Then it runs the
;; plugin's top level.
(func $start (export "_initialize")
  (call $loadImage)
  (call $drawSeeds (i32.const 12))
  (global.set $firstSeed (i64.load (global.get $seeds)))
  (if (call $JS_AddPerformance (global.get $ctx)) (then (unreachable)))
  (call $deferCollection)
  (drop (call $callWith (global.get $onStart) (i32.const 0))))

(func $drawSeeds (param $bytes i32)
  (if (call $random_get (global.get $seeds) (local.get $bytes)) (then (unreachable)))
  (i64.store (global.get $seeds) (i64.or (i64.load (global.get $seeds)) (i64.const 1)))) ;; a state of 0 would stay 0

;; The host copies only the memory, so no global may refer to it. What is left on the stack would differ between two starts.
(func $snapshot (export "parley_snapshot") (result i32)
  (call $free (global.get $deepStack))
  (memory.fill (i32.const 0) (i32.const 0) (global.get $STACK_TOP))
  (i64.eq (global.get $firstSeed) (i64.load (global.get $seeds))))

;; Only Math.random gets a new state: the other seed is in the hashes of the Maps and Sets that exist by now.
(func $resume (export "parley_resume") (call $drawSeeds (i32.const 8)))

(func $handle (export "parley_handle") (result i32)
  (i32.wrap_i64 (call $callWith (global.get $onHandle) (i32.const 0))))

;; A stop unwinds none of the engine's frames, so a call on top of them sees the script's stack. The stop may have interrupted a garbage
;; collection, which must not start again.
(func $stack (export "parley_stack")
  (call $JS_SetGCThreshold (global.get $rt) (i32.const -1))
  (drop (call $callWith (global.get $onStop) (i32.const 0))))

;; build.mjs fills it in. It must be the first segment.
(data $payload "")
