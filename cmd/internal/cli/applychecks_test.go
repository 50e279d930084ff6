package cli

import "testing"

func TestApplyWarnsOfAQueueThatAHostWouldMiss(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.must("apply", "-f", writeFile(t, "other.yaml", "queues: [{name: elsewhere}]"))
	file := writeFile(t, "f.yaml", `queues: [{name: orders}]
topics: [{name: news, subscriptions: [{name: all}]}]
plugins:
- {name: a, source: a.wasm, queue: ordres}
- {name: b, source: a.wasm, queue: elsewhere}
- {name: c, source: a.wasm, queue: news/Subscriptions/all}
- {name: d, source: a.wasm, queue: orders/$DeadLetterQueue}
host: {api: {listen: ':1'}}
webhooks: [{name: w, provider: github, secret: 'env:S', queue: nwes}, {name: v, provider: github, secret: 'env:S', queue: news}]`)
	plan := s.run("apply", "-f", file, "--dry-run")
	wantContains(t, plan.err, `f.yaml:4: queue \"ordres\" is neither`, `mean \"orders\"`, `f.yaml:9: queue \"nwes\"`)
	strict := s.run("apply", "-f", file, "--strict")
	if wantContains(t, strict.err, "has 2 warnings"); plan.code != 0 || strict.code != 2 {
		t.Errorf("exit %d, and with --strict %d", plan.code, strict.code)
	}
	s.refused(4, []string{"queue", "show", "orders"})
}

func TestApplyCanCheckThatPluginsStart(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	good := writeFile(t, "p.wasm", string(handlerModule(1, "parley_handle")))
	check := func(keys string) []string {
		return []string{"apply", "--check-plugins", "-f", writeFile(t, "f.yaml", "queues: [{name: q}]\nplugins: [{name: p, queue: q, "+keys+"}]")}
	}
	s.refused(2, check("source: missing.wasm"), "missing.wasm")
	s.refused(2, check("source: "+writeFile(t, "p.wasm", string(handlerModule(1, "parley_hxndle")))), "parley_handle")
	s.refused(2, check("source: "+good+", secrets: {KEY: 'env:NO_SUCH_VARIABLE'}"), "NO_SUCH_VARIABLE")
	s.refused(2, []string{"apply", "--check-plugins", "-f", writeFile(t, "f.yaml", "queues: [{name: q}]\nplugins: [{name: p, queue: x, source: "+good+"}]")}, "would not start")
	// Its start function is unreachable.
	const traps = "\x00asm\x01\x00\x00\x00\x01\x08\x02\x60\x00\x01\x7f\x60\x00\x00\x03\x03\x02\x00\x01\x05\x03\x01\x00\x01" +
		"\x07\x28\x03\x0dparley_handle\x00\x00\x0b_initialize\x00\x01\x06memory\x02\x00\x0a\x0a\x02\x04\x00\x41\x00\x0b\x03\x00\x00\x0b"
	s.refused(2, check("source: "+writeFile(t, "p.wasm", traps)), "f.yaml:2", "unreachable")
	s.refused(4, []string{"queue", "show", "q"})
	s.must(check("source: " + good)...)
	s.must("queue", "show", "q")
}

func TestACappedDelayGetsAWarning(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.must("apply", "-f", writeFile(t, "f.yaml", "queues: [{name: q}, {name: slow, retry: {max: 72h}}]"))
	abandon := func(queue, delay string) string {
		s.must("send", queue, "--body", "x")
		token := s.must("receive", queue, "--settle", "none").lines(t)[0]["lock_token"].(string)
		return s.run("settle", queue, token, "abandon", "--delay", delay).err
	}
	wantContains(t, abandon("q", "48h"), "retry.max", "48h")
	if warnings := abandon("q", "24h") + abandon("slow", "48h"); warnings != "" {
		t.Errorf("delays within the limit: %s", warnings)
	}
}
