package deploy

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

// givenAddrs has the results of freeAddr, whose server may have yet to start.
var givenAddrs sync.Map

// image is what docker build makes of the Dockerfile.
func image(t *testing.T) v1.Image {
	t.Helper()
	all := stages(t)
	out := runBuild(t, all[0])
	img := empty.Image
	conf := v1.Config{ExposedPorts: map[string]struct{}{}}
	for _, i := range all[1][1:] {
		var err error
		switch i.word {
		case "COPY":
			img, err = addFile(img, i.rest, out)
		case "USER":
			conf.User = i.rest
		case "EXPOSE":
			conf.ExposedPorts[i.rest+"/tcp"] = struct{}{}
		case "ENTRYPOINT":
			conf.Entrypoint = wordsOf(t, i.rest)
		case "CMD":
			conf.Cmd = wordsOf(t, i.rest)
		default:
			err = errors.New("the test does not know what it does")
		}
		if err != nil {
			t.Fatalf("%s %s: %v", i.word, i.rest, err)
		}
	}
	img, err := mutate.Config(img, conf)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

// addFile adds a layer with one file or folder, which belongs to root.
func addFile(img v1.Image, rest, out string) (v1.Image, error) {
	from, to, err := copied(rest, out)
	if err != nil {
		return nil, err
	}
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	err = filepath.WalkDir(from, func(path string, _ fs.DirEntry, err error) error {
		info, statErr := os.Stat(path)
		if err != nil || statErr != nil || info.IsDir() { // a link may lead nowhere
			return err
		}
		body, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(to+strings.TrimPrefix(path, from), "/")
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: int64(info.Mode().Perm()), Size: int64(len(body))}); err != nil {
			return err
		}
		_, err = w.Write(body)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(layer.Bytes())), nil })
	if err != nil {
		return nil, err
	}
	return mutate.AppendLayers(img, l)
}

// unpack returns a folder with all files of the image, to which only root may write.
func unpack(t *testing.T, img v1.Image) string {
	t.Helper()
	root := t.TempDir()
	files := mutate.Extract(img)
	defer func() { _ = files.Close() }()
	for r := tar.NewReader(files); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return root
		}
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(r)
		if err != nil {
			t.Fatal(err)
		}
		put(t, filepath.Join(root, h.Name), body, h.FileInfo().Mode().Perm())
	}
}

func put(t *testing.T, path string, body []byte, mode os.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, body, mode); err != nil {
		t.Fatal(err)
	}
}

// engineHome is what container engines set for a user who is not in the image's /etc/passwd.
const engineHome = "HOME=/"

// container runs the image as an engine would: its files are all there is, as its user, with a root that this cannot write to.
type container struct {
	root string
	conf v1.Config
}

func (c container) command(t *testing.T, args ...string) (*exec.Cmd, *bytes.Buffer) {
	t.Helper()
	var uid, gid uint32
	if _, err := fmt.Sscanf(c.conf.User, "%d:%d", &uid, &gid); err != nil || uid == 0 || gid == 0 {
		t.Fatalf("the image runs as user %q, want numbers other than root's: %v", c.conf.User, err)
	}
	if os.Geteuid() != 0 {
		t.Fatal("only root can give a process another root: run the test as root")
	}
	if len(args) == 0 {
		args = c.conf.Cmd
	}
	words := append(append([]string{}, c.conf.Entrypoint...), args...)
	cmd := &exec.Cmd{Path: words[0], Args: words, Dir: "/", Env: append([]string{engineHome}, c.conf.Env...)}
	cmd.SysProcAttr = &syscall.SysProcAttr{Chroot: c.root, Credential: &syscall.Credential{Uid: uid, Gid: gid}, Pdeathsig: syscall.SIGKILL}
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	return cmd, &said
}

// freeAddr is an address that nobody listens on now.
func freeAddr(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	if _, isGiven := givenAddrs.LoadOrStore(l.Addr().String(), true); isGiven {
		return freeAddr(t)
	}
	return l.Addr().String()
}

// redis runs a server for the rest of the test.
func redis(t *testing.T) string {
	t.Helper()
	addr := freeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	cmd := exec.Command("redis-server", "--port", port, "--bind", "127.0.0.1", "--save", "", "--dir", t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatalf("start redis-server: %v (make tools installs it)", err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for late := time.Now().Add(time.Minute); ; <-tick.C { // a host that finds no server ends
		conn, err := net.Dial("tcp", addr)
		if err == nil {
			_ = conn.Close()
			return "redis://" + addr
		}
		if time.Now().After(late) {
			t.Fatalf("redis-server does not listen: %v", err)
		}
	}
}

// awaitPage polls a page until it has a status and a text.
func awaitPage(t *testing.T, url string, status int, text string, said fmt.Stringer) {
	t.Helper()
	var last string
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for late := time.Now().Add(time.Minute); time.Now().Before(late); <-tick.C {
		res, err := http.Get(url)
		if err != nil {
			last = err.Error()
			continue
		}
		body, _ := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if last = fmt.Sprint(res.StatusCode, " ", string(body)); res.StatusCode == status && strings.Contains(last, text) {
			return
		}
	}
	t.Fatalf("%s: %s\nthe host says:\n%s", url, last, said)
}

// TestTheImageServes: it is put together as the Dockerfile says, unpacked, and run. It handles, is probed, and drains.
func TestTheImageServes(t *testing.T) {
	img := image(t)
	conf, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	c := container{unpack(t, img), conf.Config}
	addr := freeAddr(t)
	file := "host: {http: \"" + addr + "\", redis: \"" + redis(t) + "\"}\nqueues: [{name: q}]\nplugins: [{name: p, source: p.wasm, queue: q}]\n"
	put(t, filepath.Join(c.root, "etc/parley/parley.yaml"), []byte(file), 0o644) // as a volume does
	put(t, filepath.Join(c.root, "etc/parley/p.wasm"), handler, 0o644)
	put(t, filepath.Join(c.root, "etc/parley/xml.yaml"), []byte("message_types: [{name: t, validation: valid_xml, schemas: [t.xsd]}]\n"), 0o644)
	put(t, filepath.Join(c.root, "etc/parley/t.xsd"), []byte(`<xs:schema xmlns:xs="http://www.w3.org/2001/XMLSchema"><xs:element name="a"/></xs:schema>`), 0o644)

	cmd, said := c.command(t)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill() }()
	awaitPage(t, "http://"+addr+"/readyz", 200, "ready", said)
	awaitPage(t, "http://"+addr+"/version", 200, `"version":"v0-image","commit":"c0ffee"`, said)
	env := []string{"PARLEY_REDIS=" + strings.Split(strings.Split(file, `redis: "`)[1], `"`)[0]}
	for _, args := range [][]string{{"send", "q", "--body", "x"}, {"queue", "list"}} {
		one, said := c.command(t, args...)
		one.Env = env
		if err := one.Run(); err != nil {
			t.Errorf("parley %v: %v\n%s", args, err, said)
		}
	}
	awaitPage(t, "http://"+addr+"/metrics", 200, `parley_attempts_total{`, said)
	xml, refused := c.command(t, "apply", "-f", "/etc/parley/xml.yaml")
	xml.Env = env
	if err := xml.Run(); err == nil || !strings.Contains(refused.String(), "without XML Schema") || xml.ProcessState.ExitCode() != 2 {
		t.Errorf("valid_xml without libxml2: %v\n%s", err, refused)
	}
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("it ended with %v\n%s", err, said)
	}
}

// handler is the smallest module that commits: (module (memory (export "memory") 1) (func (export "parley_handle") (result i32) i32.const 0)).
var handler = []byte("\x00asm\x01\x00\x00\x00" + "\x01\x05\x01\x60\x00\x01\x7f" + "\x03\x02\x01\x00" + "\x05\x03\x01\x00\x01" +
	"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00" + "\x0a\x06\x01\x04\x00\x41\x00\x0b")
