//go:build long

package container_test

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"redhen/board/container"
	"redhen/board/container/containertest"
)

// These tests also run in virtual machines, which have no other programs; see
// images/vmtest/containerlab. They get these files through environment variables.
const (
	probeEnvVar      = "REDHEN_TEST_PROBE"    // testdata/probe, compiled
	emptyDiskEnvVar  = "REDHEN_TEST_EXT4"     // an empty file system of diskSize bytes
	programDirEnvVar = "REDHEN_TEST_PROGRAMS" // Config.ProgramDir
	ownerEnvVar      = "REDHEN_TEST_OWNER"    // makes the process run a container with this StateDir
)

const (
	diskSize   = 32 << 20
	memorySize = 64 << 20
	patience   = 2 * time.Minute
)

func TestMain(m *testing.M) {
	if os.Getenv(probeEnvVar) == "" {
		dir, err := os.MkdirTemp("", "probe")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		build := exec.Command("go", "build", "-o", dir, "./testdata/probe")
		build.Env = append(os.Environ(), "CGO_ENABLED=0")
		if out, err := build.CombinedOutput(); err != nil {
			panic(string(out))
		}
		os.Setenv(probeEnvVar, filepath.Join(dir, "probe"))
	}
	m.Run()
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantErr(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("got the error %v, want %v", got, want)
	}
}

func waitUntil(t *testing.T, what string, isDone func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !isDone(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// format stands in for mkext4, which lies in a higher layer. The virtual machines use its output.
func format(dst io.WriterAt, size int64, _ string) error {
	if content, err := os.ReadFile(os.Getenv(emptyDiskEnvVar)); err == nil {
		_, err = dst.WriteAt(content, 0)
		return err
	}
	return exec.Command("mkfs.ext4", "-qF", "-b4096", "-m0", "-Enodiscard,lazy_journal_init", dst.(*os.File).Name()).Run()
}

func newConfig(t *testing.T) container.Config {
	dir := os.Getenv(programDirEnvVar)
	if dir == "" {
		dir = containertest.ProgramDir(t)
	}
	return container.Config{ProgramDir: dir, StateDir: cmp.Or(os.Getenv(ownerEnvVar), t.TempDir()), Format: format}
}

func newRuntime(t *testing.T, cfg container.Config) *container.Runtime {
	r := container.NewRuntime(cfg)
	t.Cleanup(func() { check(t, r.Close()) })
	return r
}

func openDisk(t *testing.T, r *container.Runtime, name string, size int64) *container.Disk {
	t.Helper()
	d, err := r.OpenDisk(name, size)
	check(t, err)
	t.Cleanup(func() { check(t, d.Close()) })
	return d
}

// service is a disk with a network and an image that has the probe.
type service struct {
	container.Spec
	*container.Container
	t       *testing.T
	runtime *container.Runtime
	log     lockedBuffer
}

type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

func newService(t *testing.T, r *container.Runtime, name string, cfg container.NetworkConfig) *service {
	t.Helper()
	disk := openDisk(t, r, name, diskSize)
	network, err := r.Connect(disk, cfg)
	check(t, err)
	t.Cleanup(func() { check(t, network.Close()) })
	s := &service{t: t, runtime: r}
	s.Spec = container.Spec{
		Disk: disk, Network: network, RootFS: filepath.Join(t.TempDir(), "sha256:1,2"), MemoryBytes: memorySize, Output: &s.log,
		Volumes: map[string]string{"/data": filepath.Join(disk.Path(), "volumes/0")},
	}
	probe, err := os.ReadFile(os.Getenv(probeEnvVar))
	check(t, err)
	s.addToImage("probe", string(probe), 0)
	return s
}

// addToImage adds a file that, like its directory, belongs to a user of the container.
func (s *service) addToImage(name, content string, owner int) {
	path, id := filepath.Join(s.RootFS, name), int(s.Disk.IDOffset())+owner
	check(s.t, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o755), os.Chown(path, id, id), os.Chown(filepath.Dir(path), id, id))
}

// start starts the probe, and waits until it has reported on all actions but the last.
func (s *service) start(actions ...string) *service {
	s.t.Helper()
	lines := strings.Count(s.log.String(), "\n") + len(actions) - 1
	s.Args = append([]string{"/probe"}, actions...)
	c, err := s.runtime.Start(s.Spec)
	check(s.t, err)
	s.t.Cleanup(func() { check(s.t, c.Kill()) })
	s.Container = c
	waitUntil(s.t, "the program reports", func() bool { return strings.Count(s.log.String(), "\n") >= lines })
	return s
}

// run runs the probe as a command in the container, and returns its result for each action.
func (s *service) run(actions ...string) []string {
	s.t.Helper()
	var out strings.Builder
	code, err := s.Exec(s.t.Context(), append([]string{"/probe"}, actions...), nil, &out)
	lines := strings.Split(strings.TrimSpace(out.String()), "\n")
	if code != 0 || err != nil || len(lines) != len(actions) {
		s.t.Fatalf("%q: exit code %d, %v: %s", actions, code, err, &out)
	}
	return lines
}

// want runs pairs of an action and a regular expression for its result.
func (s *service) want(pairs ...string) {
	s.t.Helper()
	var actions []string
	for i := 0; i < len(pairs); i += 2 {
		actions = append(actions, pairs[i])
	}
	for i, got := range s.run(actions...) {
		if !regexp.MustCompile(pairs[2*i+1]).MatchString(got) {
			s.t.Errorf("%s: got %q, want %q", actions[i], got, pairs[2*i+1])
		}
	}
}

func read(path string) string {
	content, _ := os.ReadFile(path)
	return strings.TrimSpace(string(content))
}

func glob(pattern string) []string {
	found, _ := filepath.Glob(pattern)
	return found
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// processesOf returns the directories in /proc of the processes whose command line contains text.
func processesOf(text string) (dirs []string) {
	for _, path := range glob("/proc/[0-9]*/cmdline") {
		if strings.Contains(read(path), text) {
			dirs = append(dirs, filepath.Dir(path))
		}
	}
	return dirs
}

// enter is [containertest.Enter] for a parallel test.
func enter(t *testing.T) bool {
	t.Parallel()
	return containertest.Enter(t)
}
