//go:build bench && linux

package arm64bench

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// workloadTimeout is about ten times as long as the slowest workload takes.
const workloadTimeout = 3 * time.Minute

// processor describes how QEMU emulates the processor of a board.
type processor struct {
	model   string
	goDebug string
}

var (
	// QEMU's Cortex-A72 has the optional crypto extensions, which the Pi 4 lacks.
	pi4 = processor{"cortex-a72", "cpu.aes=off,cpu.pmull=off,cpu.sha1=off,cpu.sha2=off"}
	pi5 = processor{"cortex-a76", ""}
)

// emulator runs workloads in a copy of this test program that is compiled for arm64.
type emulator struct {
	dir string // holds the program, the plugin and the sample photos
}

func newEmulator(t *testing.T) emulator {
	e := emulator{t.TempDir()}
	var major int
	_, err := fmt.Sscanf(run(t, exec.Command("qemu-aarch64", "--version")), "qemu-aarch64 version %d", &major)
	must(t, err)
	apiVersion := "-DAPI_VERSION=1"
	if major >= 9 {
		apiVersion = "-DAPI_VERSION=2"
	}
	run(t, exec.Command("gcc", "-O2", "-shared", "-fPIC", apiVersion, "-o", e.path("count.so"), "testdata/count.c"))

	build := exec.Command("go", "test", "-c", "-vet=off", "-tags", "bench", "-o", e.path("arm64.test"))
	build.Env = append(os.Environ(), "GOARCH=arm64", "CGO_ENABLED=0")
	run(t, build)
	return e
}

func (e emulator) path(name string) string { return filepath.Join(e.dir, name) }

// count is what the plugin has counted during one workload.
type count struct {
	total  float64
	crypto float64 // the part of total that needs the crypto extensions
}

// count runs a workload on p. The workload inherits socket, which may be nil.
func (e emulator) count(t *testing.T, p processor, workload string, socket *os.File) count {
	cmd := exec.CommandContext(t.Context(), "qemu-aarch64", "-cpu", p.model, "-plugin", e.path("count.so"),
		e.path("arm64.test"), "-test.run", "^TestWorkload$", "-test.timeout", workloadTimeout.String(), "-workload", workload)
	cmd.Dir = e.dir
	cmd.ExtraFiles = []*os.File{socket}
	// With more than one thread for goroutines, the count would include idle threads that spin.
	cmd.Env = []string{"GODEBUG=" + p.goDebug, "GOMAXPROCS=1"}
	out := run(t, cmd)
	reports := strings.Split(out, "counted ")
	if len(reports) != 3 {
		t.Fatalf("%s did not call measure exactly once:\n%s", workload, out)
	}
	var c count
	_, err := fmt.Sscan(reports[2], &c.total, &c.crypto)
	must(t, err)
	return c
}

// measure makes the plugin count the instructions of fn. It runs in the emulated program.
func measure(fn func()) {
	syscall.Getppid()
	fn()
	syscall.Getppid()
}

// run runs a command and returns its output.
func run(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v (\"make setup-night\" installs the tools)\n%s", cmd, err, out)
	}
	return string(out)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
