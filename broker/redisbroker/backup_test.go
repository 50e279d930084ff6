package redisbroker

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// backupRig has a namespace whose name is a glob pattern, and an empty server to import into.
type backupRig struct {
	*testing.T
	source   *Broker
	from, to redistest.Client
	server   *redistest.Server
	target   Options
}

const (
	backupNamespace = "a[b]"
	backupQueue     = "{" + backupNamespace + "/q}:"
)

func newBackupRig(t *testing.T) *backupRig {
	t.Parallel()
	from, to := redistest.Borrow(t), redistest.Borrow(t)
	x := &backupRig{T: t, from: from.Client(t), to: to.Client(t), server: to, target: Options{URL: leastUser(t, to), Namespace: backupNamespace}}
	x.source = x.open(Options{URL: leastUser(t, from), Namespace: backupNamespace})
	applyDefinitions(t, x.source, broker.Definitions{Queues: []broker.QueueSettings{rigQueue("q")}})
	x.send(1500, "body")
	return x
}

func leastUser(t *testing.T, s *redistest.Server) string {
	rights, err := LeastRights(Options{URL: s.URL(), Namespace: backupNamespace})
	if err != nil {
		t.Fatal(err)
	}
	words := []string{"&" + rights.Channels[0], "~" + rights.Keys[0], "~" + rights.Keys[1]}
	for _, command := range rights.Commands {
		words = append(words, "+"+command)
	}
	return s.User(t, "least", words...)
}

func (x *backupRig) want(err, kind error, text string) {
	x.Helper()
	if !errors.Is(err, kind) || !strings.Contains(fmt.Sprint(err), text) {
		x.Fatalf("got %v, want %v with %q", err, kind, text)
	}
}

func (x *backupRig) ok(_ any, err error) {
	x.Helper()
	x.want(err, nil, "")
}

func (x *backupRig) open(opt Options) *Broker {
	x.Helper()
	b, err := Open(x.Context(), opt)
	x.ok(b, err)
	x.Cleanup(func() { _ = b.Close() })
	return b
}

func (x *backupRig) send(n int, body string) {
	messages := make([]broker.Outgoing, n)
	for i := range messages {
		messages[i].Body = []byte(body)
	}
	x.ok(x.source.Send(x.Context(), "q", messages...))
}

func (x *backupRig) do(args ...any) { x.ok(x.from.Do(x.Context(), args...).Result()) }

func (x *backupRig) export() []byte {
	x.Helper()
	var file bytes.Buffer
	x.ok(x.source.Export(x.Context(), &file, nil))
	return file.Bytes()
}

func (x *backupRig) load(file []byte, opt ImportOptions) error {
	_, err := Import(x.Context(), x.target, bytes.NewReader(file), opt)
	return err
}

func (x *backupRig) wantCopy() {
	x.Helper()
	want := regexp.MustCompile(`run = ".*"`).ReplaceAllString(redistest.Dump(x, x.from, "*"), "run = imported")
	want = strings.ReplaceAll(want, backupNamespace, x.target.Namespace)
	if diff := cmp.Diff(want, redistest.Dump(x, x.to, "*")); diff != "" {
		x.Fatalf("%.3000s", diff)
	}
}

func (x *backupRig) wantEmptyTarget() {
	x.Helper()
	if keys := x.to.Keys(x.Context(), "*").Val(); len(keys) > 0 {
		x.Fatalf("left behind: %q", keys)
	}
}

// beforeVerifying returns a progress function that calls f between the two passes.
func beforeVerifying(f func()) func(string, int64, int64) {
	return func(stage string, _, _ int64) {
		if stage == "verifying" && f != nil {
			f()
			f = nil
		}
	}
}

func TestAnImportEqualsItsSource(t *testing.T) {
	x := newBackupRig(t)
	for _, line := range []string{
		"xgroup create @never w 0 mkstream", "xgroup create @bare w 0 mkstream", "xgroup destroy @bare w",
		"xadd @drained 9-9 a b", "xdel @drained 9-9", "xadd @last 18446744073709551615-18446744073709551615 b 1 a 2 b 3",
		"xreadgroup group w first count 700 streams @s:5 >", "xreadgroup group w second streams @s:5 >", "xclaim @s:5 w third 0 10-0",
		"xgroup create @s:5 other 8", "xreadgroup group other first count 3 streams @s:5 >", "xgroup createconsumer @s:5 w idle",
		"xdel @s:5 1-0 9-0 1500-0", "zadd @scores inf a -inf b 0.1 c 9007199254740991 d 1e-300 e",
		"set @\x00\xff*\r \xfe", "sadd @set 1 x", "set @expiring v px 3600000",
	} {
		x.do(anys(strings.Split(strings.ReplaceAll(line, "@", backupQueue), " "))...)
	}
	x.do("eval", `for i = 1, 2500 do
		redis.call('HSET', ARGV[1] .. 'hash', i, ''); redis.call('RPUSH', ARGV[1] .. 'list', i % 7); redis.call('ZADD', ARGV[1] .. 'zset', 0, i)
	end return 1`, 0, backupQueue)
	neighbour := "{" + backupNamespace + "2}:version"
	x.do("set", neighbour, "mine")
	x.to.Set(t.Context(), neighbour, "mine", 0)
	x.want(x.load(x.export(), ImportOptions{}), nil, "")
	x.wantCopy()
	if ends := x.to.PExpireTime(t.Context(), backupQueue+"expiring").Val() - x.from.PExpireTime(t.Context(), backupQueue+"expiring").Val(); ends.Abs() > time.Minute {
		t.Errorf("the expiry moved by %v", ends)
	}
	x.want(x.load(x.export(), ImportOptions{}), broker.ErrInUse, "not empty")
	x.wantCopy()
}

func TestAnExportNeedsAQuietNamespace(t *testing.T) {
	x := newBackupRig(t)
	var file bytes.Buffer
	_, err := x.source.Export(t.Context(), &file, beforeVerifying(func() { x.send(1, "late") }))
	x.want(err, broker.ErrQueueInUse, `queue "q" changed`)
	x.want(x.load(file.Bytes(), ImportOptions{}), broker.ErrInvalid, "truncated")

	x.do("set", backupQueue+"expiring", "v", "ex", 3600)
	x.ok(x.source.Export(t.Context(), &file, beforeVerifying(func() { x.do("pexpire", backupQueue+"expiring", 0) })))

	x.ok(nil, x.source.PublishHost(t.Context(), model.HostReport{Name: "web1", Monitors: []model.MonitorReport{{Queue: "q"}}}, time.Hour))
	_, err = x.source.Export(t.Context(), &file, nil)
	x.want(err, broker.ErrQueueInUse, "web1")
}

func TestAFailedImportLeavesNothing(t *testing.T) {
	x := newBackupRig(t)
	x.send(8, strings.Repeat("x", 1<<20))
	file := x.export()
	x.want(x.load(file[:len(file)-1], ImportOptions{}), broker.ErrInvalid, "truncated")
	x.wantEmptyTarget()

	lose := beforeVerifying(func() { x.to.XDel(t.Context(), backupQueue+"s:5", "1400-0") })
	x.want(x.load(file, ImportOptions{Progress: lose}), broker.ErrQueueInUse, `queue "q" changed`)
	x.wantEmptyTarget()

	x.to.ConfigSet(t.Context(), "maxmemory", "6mb")
	x.want(x.load(file, ImportOptions{}), broker.ErrQuota, "maxmemory")
	x.wantEmptyTarget()

	x.to.ConfigSet(t.Context(), "maxmemory", "0")
	x.to.Set(t.Context(), backupQueue+"stray", "v", 0)
	x.want(x.load(file, ImportOptions{}), broker.ErrInUse, "stray")
}

func TestAnUnfinishedImportIsHiddenAndCanBeReplaced(t *testing.T) {
	x := newBackupRig(t)
	file, items := x.export(), 0
	err := x.load(file, ImportOptions{Progress: func(string, int64, int64) {
		if items++; items == 1400 { // after its first batch
			_, err := Open(t.Context(), x.target)
			x.want(err, broker.ErrFormat, "import")
			x.want(x.load(file, ImportOptions{}), nil, "")
		}
	}})
	x.want(err, broker.ErrInUse, "another import")
	x.wantCopy()
}

func TestAnImportReplacesAStoppedHostsBookkeeping(t *testing.T) {
	x := newBackupRig(t)
	const own = "{" + backupNamespace + "}:"
	file := x.export()
	x.ok(nil, x.open(x.target).PublishHost(t.Context(), model.HostReport{Name: "web1", Monitors: []model.MonitorReport{{Queue: "q"}}}, time.Hour))
	x.want(x.load(file, ImportOptions{}), broker.ErrQueueInUse, "web1")
	x.to.Del(t.Context(), own+"host:web1")
	for _, name := range []string{"history:counters", "history:claim:1", "logins", "tokens"} {
		x.to.Set(t.Context(), own+name, "1", 0)
	}
	x.want(x.load(file, ImportOptions{}), broker.ErrInUse, `delete the keys that begin with "{a[b]}:" or "{a[b]/"`)
	x.to.Del(t.Context(), own+"tokens")
	x.want(x.load(file, ImportOptions{}), nil, "")
	x.wantCopy()
}

func TestAnExportHasNoConsoleSessions(t *testing.T) {
	x := newBackupRig(t)
	const logins = "{" + backupNamespace + "}:logins"
	x.do("hset", logins, "ada", "session")
	x.do("zadd", logins+":expiry", 1, "ada")
	x.want(x.load(x.export(), ImportOptions{}), nil, "")
	x.do("del", logins, logins+":expiry")
	x.wantCopy()
}

func TestAnImportRejectsANameThatOverlapsAnotherNamespace(t *testing.T) {
	x := newBackupRig(t)
	for _, name := range []string{"other/q", "other}:"} {
		x.target = Options{URL: x.server.URL(), Namespace: name}
		x.want(x.load(x.export(), ImportOptions{Rename: true}), broker.ErrName, "")
	}
	x.wantEmptyTarget()
}

func TestAnImportUnderANewName(t *testing.T) {
	x := newBackupRig(t)
	x.do("hset", backupQueue+"hw", backupQueue+"queue:q", "5-0")
	x.target = Options{URL: x.server.URL(), Namespace: "new"}
	x.want(x.load(x.export(), ImportOptions{}), broker.ErrInvalid, backupNamespace)
	x.want(x.load(x.export(), ImportOptions{Rename: true}), nil, "")
	x.wantCopy()
	x.ok(x.source.NamespaceIdentity(t.Context()))
	x.want(x.load(x.export(), ImportOptions{Rename: true}), broker.ErrInvalid, "uses a database")
}

func TestAnImportHasItsOwnIdentityEvenWithoutINFO(t *testing.T) {
	x := newBackupRig(t)
	original, err := x.source.NamespaceIdentity(t.Context())
	x.ok(original, err)
	x.ok(x.to.Do(t.Context(), "acl", "setuser", "least", "-info").Result())
	x.want(x.load(x.export(), ImportOptions{}), nil, "")
	if identity, err := x.open(x.target).NamespaceIdentity(t.Context()); err != nil || identity == original {
		t.Errorf("the copy has the identity %q of %q: %v", identity, original, err)
	}
}

func TestAnExportPassesThroughTheEmbeddedServer(t *testing.T) {
	x := newBackupRig(t)
	x.do("xreadgroup", "group", "w", "backlog", "count", 600, "streams", backupQueue+"s:5", ">")
	x.do("xdel", backupQueue+"s:5", "1500-0")
	embedded := Options{URL: redistest.StartEmbedded(t).URL(), Namespace: backupNamespace}
	x.ok(Import(t.Context(), embedded, bytes.NewReader(x.export()), ImportOptions{}))
	x.source = x.open(embedded)
	x.want(x.load(x.export(), ImportOptions{}), nil, "")
	x.wantCopy()
}
