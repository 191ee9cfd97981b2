//go:build night

package vmtest

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/images/build"
	"redhen/images/disk/card"
	"redhen/images/layout"
	"redhen/images/update/bundle"
)

// updates are the update files of the tests, by name.
type updates struct {
	dir    string
	t      *testing.T
	board  layout.Board // "" = PCs
	keeper string       // who sends them; "" = Anna
}

func (u updates) of() layout.Board { return cmp.Or(u.board, layout.AMD64) }

// make makes one: number is after testNumber, program stands in for redhen.
func (u updates) make(name string, number uint64, program string, patience time.Duration) []byte {
	u.t.Helper()
	c := config(u.of(), u.dir)
	c.Release, c.Number, c.Extra = name, testNumber+number, layout.PatienceLine(patience)
	copied := u.copied(name)
	defer os.RemoveAll(copied)
	if program != "" {
		c.Program = u.build(program)
	}
	root, file := filepath.Join(u.dir, name+".root"), filepath.Join(u.dir, name+".update")
	if err := build.Root(u.t.Context(), c, copied, root); err != nil {
		u.t.Fatal(err)
	}
	if err := build.Pack(u.t.Context(), c, root, file); err != nil {
		u.t.Fatal(err)
	}
	b, err := os.ReadFile(file)
	if err != nil {
		u.t.Fatal(err)
	}
	return b
}

// released makes one by the command of make release, which signs with a key from a file.
func (u updates) released(name string) []byte {
	u.t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(signer())
	if err != nil {
		u.t.Fatal(err)
	}
	u.bakery("../..", "-key", u.keyFile("PRIVATE KEY", der), "-release", name, "-stale")
	b, err := os.ReadFile(build.Update(u.dir, u.of()))
	if err != nil {
		u.t.Fatal(err)
	}
	return b
}

// bakery runs the command that makes images, in the folder of a go.mod.
func (u updates) bakery(module string, flags ...string) {
	u.t.Helper()
	command := "./images/build/mkimage"
	if _, err := os.Stat(filepath.Join(module, command)); err != nil {
		command = "./images/bakery" // in earlier releases
	}
	cmd := exec.Command("go", append([]string{"run", command, "-boards", string(u.of()), "-out", u.dir}, flags...)...)
	cmd.Dir = module
	must(u.t, cmd)
}

// keyFile writes a key as openssl does.
func (u updates) keyFile(kind string, der []byte) (path string) {
	u.t.Helper()
	path = filepath.Join(u.dir, "key.pem")
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		u.t.Fatal(err)
	}
	return path
}

// small makes a file with a list as wanted, and next to nothing behind it.
func (u updates) small(b layout.Board, number uint64, key ed25519.PrivateKey) []byte {
	u.t.Helper()
	h := bundle.Header{Board: b, Release: "small", Number: number, Level: layout.Level}
	for _, name := range []string{bundle.RootName, bundle.BootDir + layout.KernelName} {
		h.Files = append(h.Files, bundle.File{Name: name, Size: int64(len(name)), Sum: sha256.Sum256([]byte(name))})
	}
	var file bytes.Buffer
	if err := bundle.Write(&file, h, key, func(name string) (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(name)), nil }); err != nil {
		u.t.Fatal(err)
	}
	return file.Bytes()
}

// copied is a copy of the unpacked root, to be changed.
func (u updates) copied(name string) string {
	u.t.Helper()
	image(u.t, u.of()) // baking it changes the tree
	path := filepath.Join(u.dir, name+".tree")
	if out, err := exec.Command("cp", "-a", tree(u.t, u.of()), path).CombinedOutput(); err != nil {
		u.t.Fatalf("copy root: %v %s", err, out)
	}
	return path
}

// build builds a program that stands in for redhen.
func (u updates) build(program string) string {
	u.t.Helper()
	path := filepath.Join(u.dir, program)
	build := exec.Command("go", "build", "-trimpath", "-o", path, "./"+program)
	build.Env = append(os.Environ(), "GOOS=linux", "GOARCH="+u.of().Arch(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		u.t.Fatalf("build %s: %v %s", program, err, out)
	}
	return path
}

// send sends an update to the box, as its keeper.
func (u updates) send(m *Machine, b []byte) (int, string, error) {
	return u.sendFrom(u.t.Context(), m, bytes.NewReader(b), int64(len(b)))
}

func (u updates) sendFrom(ctx context.Context, m *Machine, from io.Reader, size int64) (int, string, error) {
	ctx, end := context.WithTimeout(ctx, patience)
	defer end()
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, m.URL()+"/update", from)
	if err != nil {
		return 0, "", err
	}
	req.ContentLength = size
	req.SetBasicAuth(cmp.Or(u.keeper, "anna"), password)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

// starts counts the starts of a slot since the machine was switched on.
func starts(m *Machine, s layout.Slot) int {
	return strings.Count(m.Console(), fmt.Sprintf(", slot %s\r\n", s)) + strings.Count(m.Console(), fmt.Sprintf(", slot %s\n", s))
}

// TestUpdates sends a box releases that crash, that are never healthy, that nobody
// signed, and a good one, made as releases are, and sees it on the right slot each time with all its files.
func TestUpdates(t *testing.T) {
	need(t, layout.AMD64)
	t.Parallel()
	u := updates{t: t, dir: t.TempDir()}
	c, m := claimed(t, Config{})
	write(t, m, "before.txt", "kept before the updates")

	good := u.released("good")
	u.refused(m, good)
	for i, bad := range []struct{ name, program string }{{"crashing", "crash"}, {"ill", "ill"}} {
		b := u.make(bad.name, uint64(i+1), bad.program, 20*time.Second)
		onA := starts(m, layout.A)
		u.installed(m, b)
		until(t, m, bad.name+": slot b is tried", func() bool { return starts(m, layout.B) == i+1 })
		until(t, m, bad.name+": slot a is back", func() bool { return starts(m, layout.A) == onA+1 })
		answers(t, m, "/healthz", "ok")
		has(t, m, "before.txt", "kept before the updates")
		if got := starts(m, layout.B); got != i+1 {
			t.Errorf("%s: slot b was started %d times in all, want %d", bad.name, got, i+1)
		}
	}

	write(t, m, "between.txt", "kept between the updates")
	tried := starts(m, layout.B)
	u.installed(m, good)
	until(t, m, "good: slot b is tried", func() bool { return starts(m, layout.B) == tried+1 })
	answers(t, m, "/healthz", "ok")
	code, text, err := u.send(m, good)
	if err != nil || code != http.StatusUnprocessableEntity || !strings.Contains(text, "runs this release already") {
		t.Errorf("the same again: %d %s, %v", code, text, err)
	}
	until(t, m, "good: it is confirmed", func() bool { return confirmed(t, c.Disk, "redhen-2-b.conf") })
	m.Cut()
	m = start(t, c)
	answers(t, m, "/healthz", "ok")
	if starts(m, layout.B) != 1 || starts(m, layout.A) != 0 {
		t.Errorf("after a power cut slot a was started %d times, b %d", starts(m, layout.A), starts(m, layout.B))
	}
	if strings.Contains(m.Console(), "on trial") {
		t.Error("the good release was not confirmed")
	}
	has(t, m, "before.txt", "kept before the updates")
	has(t, m, "between.txt", "kept between the updates")
}

// confirmed looks on the card whether a slot's entry is there that starts from now on.
func confirmed(t *testing.T, disk, name string) bool {
	t.Helper()
	f, err := os.Open(disk)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	fat, err := card.OpenFAT(f)
	if err != nil {
		return false // it is being written
	}
	entry, err := fat.Get(layout.EntriesDir + "/" + name)
	return err == nil && strings.Contains(string(entry), "\nlinux ")
}

// installed sends an update that is taken.
func (u updates) installed(m *Machine, b []byte) {
	t := u.t
	t.Helper()
	begin := time.Now()
	code, text, err := u.send(m, b)
	if err != nil || code != http.StatusOK {
		t.Fatalf("install: %d %s, %v", code, text, err)
	}
	t.Logf("%d MiB installed in %.1f s", len(b)>>20, time.Since(begin).Seconds())
}

// refused sends what must not be taken, and reads why.
func (u updates) refused(m *Machine, good []byte) {
	t := u.t
	t.Helper()
	changed := func(at int) []byte {
		b := bytes.Clone(good)
		b[at] ^= 1
		return b
	}
	for _, c := range []struct {
		name, want string
		b          []byte
	}{
		{"changed in its list", "changed on its way", changed(40)},
		{"changed in its files", "did not arrive whole", changed(len(good) / 2)},
		{"a picture", "no update file", []byte("\x89PNG and nothing that is an update")},
		{"unsigned", "not signed", u.small(layout.AMD64, testNumber+1, nil)},
		{"for a Raspberry Pi", "another kind of box", u.small(layout.ARM64, testNumber+1, signer())},
		{"older", "older than what the box runs", u.small(layout.AMD64, testNumber-1, signer())},
	} {
		code, text, err := u.send(m, c.b)
		if err != nil || code != http.StatusUnprocessableEntity || !strings.Contains(text, c.want) || !strings.Contains(text, "Nothing was changed") {
			t.Errorf("%s: %d %s, %v", c.name, code, text, err)
		}
	}
	resp, err := http.Post(m.URL()+"/update", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("a stranger: %s", resp.Status)
	}
}

// halt is a reader that tells once it is reached, and gives nothing until ctx ends.
type halt struct {
	ctx     context.Context
	reached chan struct{}
}

func (h halt) Read([]byte) (int, error) {
	close(h.reached)
	<-h.ctx.Done()
	return 0, h.ctx.Err()
}

// TestPowerCutsDuringUpdate cuts the power four times while an update is written.
func TestPowerCutsDuringUpdate(t *testing.T) {
	need(t, layout.AMD64)
	t.Parallel()
	u := updates{t: t, dir: t.TempDir()}
	b := u.make("good", 1, "", 10*time.Minute)
	c, m := claimed(t, Config{})
	write(t, m, "kept.txt", "kept through it all")
	for i := range 4 {
		ctx, end := context.WithCancel(t.Context())
		there, sent := halt{ctx, make(chan struct{})}, make(chan struct{})
		part := len(b) * (2*i + 1) / 8
		go func() { // ends with ctx, or with the machine
			defer close(sent)
			u.sendFrom(ctx, m, io.MultiReader(bytes.NewReader(b[:part]), there), int64(len(b)))
		}()
		select {
		case <-there.reached:
			t.Logf("cut %d: %d of %d MiB are on their way", i, part>>20, len(b)>>20)
		case <-sent:
			t.Errorf("cut %d: the update is not taken", i)
		}
		m.Cut()
		end()
		<-sent
		m = start(t, c)
		answers(t, m, "/healthz", "ok")
		has(t, m, "kept.txt", "kept through it all")
	}
}
