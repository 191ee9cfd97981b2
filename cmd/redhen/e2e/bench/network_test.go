//go:build bench

package bench

import (
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"redhen/cmd/redhen/e2e/nat"
)

// payloadBytesPerSecond is what the uplink carries a second beside the headers of IP and TCP.
const payloadBytesPerSecond = UplinkBytesPerSecond * 1448 / 1500

// houseCounter numbers the houses of all streets.
var houseCounter atomic.Int32

// houseNamespace is a network namespace. Other houses reach it over the line, the tests through its home network.
type houseNamespace struct {
	name       string
	publicAddr netip.Addr
	lanAddr    string // its address in the home network
}

// testNetwork is houses on one line.
type testNetwork struct {
	*WAN
	houses []houseNamespace
}

func newTestNetwork(t *testing.T, houseCount int) testNetwork {
	var s testNetwork
	wans := map[netip.Addr]io.ReadWriter{}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	for range houseCount {
		h, wan := newHouse(t)
		s.houses, wans[h.publicAddr] = append(s.houses, h), wan
	}
	s.WAN = NewWAN(wans)
	wg.Go(func() { s.Run(t.Context()) })
	return s
}

// newHouse returns a house, and the far end of its line. Its namespace ends with the program.
func newHouse(t *testing.T) (houseNamespace, *os.File) {
	n := houseCounter.Add(1)
	h := houseNamespace{fmt.Sprint("house", n), netip.AddrFrom4([4]byte{8, 1, byte(n), 2}), fmt.Sprintf("192.168.%d.2", n)}
	fd, err := nat.OpenTun(fmt.Sprint("wan", n))
	must(t, err)
	must(t, syscall.SetNonblock(fd, true))
	wan := os.NewFile(uintptr(fd), h.name)
	t.Cleanup(func() { wan.Close() })
	runCommands(t, `ip netns add house%[1]d
		ip link set wan%[1]d txqueuelen 10000 netns house%[1]d
		ip link add lan%[1]d type veth peer name eth0 netns house%[1]d
		ip addr add 192.168.%[1]d.1/24 dev lan%[1]d
		ip link set lan%[1]d up
		ip -n house%[1]d addr add 192.168.%[1]d.2/24 dev eth0
		ip -n house%[1]d addr add 8.1.%[1]d.2/32 dev wan%[1]d
		ip -n house%[1]d link set lo up
		ip -n house%[1]d link set eth0 up
		ip -n house%[1]d link set wan%[1]d up
		ip -n house%[1]d route add default dev wan%[1]d`, n)
	return h, wan
}

// processID is a running program, by its ID.
type processID int

// startProgram runs a program in the house until the test ends.
func (h houseNamespace) startProgram(t *testing.T, args ...string) processID {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	dumpLogOnFailure(t, log.Name())
	cmd := exec.Command("ip", append([]string{"netns", "exec", h.name}, args...)...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, cmd.Start())
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // with its children; fails when all are gone
		cmd.Wait()
	})
	return processID(cmd.Process.Pid)
}

// cpuTime is the processor time of all its threads so far (clock_getcpuclockid(3)).
func (p processID) cpuTime(t *testing.T) time.Duration {
	var spent syscall.Timespec
	if _, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(^p<<3|2), uintptr(unsafe.Pointer(&spent)), 0); errno != 0 {
		t.Fatal("read a process's clock:", errno)
	}
	return time.Duration(spent.Nano())
}

// cpuTimeDuring is the processor time that it takes while do runs.
func (p processID) cpuTimeDuring(t *testing.T, fn func()) time.Duration {
	before := p.cpuTime(t)
	fn()
	return p.cpuTime(t) - before
}

// anonMemoryMiB is what the kernel cannot take back, in MiB.
func (p processID) anonMemoryMiB(t *testing.T) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p))
	must(t, err)
	kib, err := strconv.ParseFloat(string(regexp.MustCompile(`RssAnon:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	must(t, err)
	return kib / 1024
}
