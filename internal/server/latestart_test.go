package server

import (
	"testing"

	"parley/broker"
	"parley/client"
	"parley/internal/plugin/deploy"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// lateModule sleeps for 3 s in _initialize, which is longer than a host waits before it runs without the plugin.
const lateModule = "\x00asm\x01\x00\x00\x00\x01\x10\x03\x60\x04\x7f\x7f\x7f\x7f\x01\x7f\x60\x00\x00\x60\x00\x01\x7f\x02\x26\x01\x16wasi_snapshot_p" +
	"review\x31\x0bpoll_oneoff\x00\x00\x03\x03\x02\x01\x02\x05\x03\x01\x00\x01\x07\x28\x03\x06memory\x02\x00\x0b_initialize\x00\x01" +
	"\x0dparley_handle\x00\x02\x0a\x21\x02\x1a\x00\x41\x18\x42\x80\xbc\xc1\x96\x0b\x37\x03\x00\x41\x00\x41\xc0\x00\x41\x01\x41\xe0\x00" +
	"\x10\x00\x1a\x0b\x04\x00\x41\x00\x0b"

func TestASourceThatStartsLateIsStoredForJobUpgrade(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	const yaml = `{host: {cache: CACHE}, queues: [{name: q, jobs: {}}], plugins: [{name: p, source: m.wasm, queue: q}]}`
	opt := Options{Redis: client.Options{URL: redistest.Start(t).URL()}}
	x := newReloadRig(t)
	x.write("m.wasm", string(compiled.Plugin(t, "testdata/tenantflow")))
	x.start(yaml, opt)
	_, err := x.broker.Send(t.Context(), "q", broker.Outgoing{MessageID: "j", Body: []byte("false")})
	x.must(err)
	redistest.Eventually(t, "the job to wait", func() bool {
		job, _ := x.broker.Job(t.Context(), "q", "j", "")
		return job.Status == broker.JobWaiting
	})
	x.stop()

	x = newReloadRig(t)
	x.write("m.wasm", lateModule)
	x.start(yaml, opt)
	redistest.Eventually(t, "the new source to be stored", func() bool {
		_, err := x.broker.Module(t.Context(), deploy.Digest([]byte(lateModule)))
		return err == nil
	})
}
