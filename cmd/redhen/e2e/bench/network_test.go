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

// payloadBytesPerSecond is the rate of the uplink without the IP and TCP headers.
const payloadBytesPerSecond = UplinkBytesPerSecond * 1448 / 1500

// houseCounter numbers the houses across all test networks.
var houseCounter atomic.Int32

// houseNamespace is a network namespace. Other houses reach it over the simulated WAN, and the
// tests reach it over its LAN.
type houseNamespace struct {
	name       string
	publicAddr netip.Addr
	lanAddr    string
}

// testNetwork is a set of houses that are connected by one simulated WAN.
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

// newHouse creates a house and returns it with the TUN device at the WAN end of its uplink. The
// namespace is removed when the test binary exits.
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

// processID identifies a running process.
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
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // kills its children too; fails if all have exited
		cmd.Wait()
	})
	return processID(cmd.Process.Pid)
}

// cpuTime returns the CPU time that all threads of the process have used so far
// (clock_getcpuclockid(3)).
func (p processID) cpuTime(t *testing.T) time.Duration {
	var spent syscall.Timespec
	if _, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(^p<<3|2), uintptr(unsafe.Pointer(&spent)), 0); errno != 0 {
		t.Fatal("read a process's clock:", errno)
	}
	return time.Duration(spent.Nano())
}

// cpuTimeDuring returns the CPU time that the process uses while fn runs.
func (p processID) cpuTimeDuring(t *testing.T, fn func()) time.Duration {
	before := p.cpuTime(t)
	fn()
	return p.cpuTime(t) - before
}

// waitUntilIdle returns once the process has used less than 5 % of a core for two seconds.
func (p processID) waitUntilIdle(t *testing.T) {
	const period = 2 * time.Second
	eventually(t, func() error {
		if spent := p.cpuTimeDuring(t, func() { time.Sleep(period) }); spent > period/20 {
			return fmt.Errorf("process %d used %v of CPU time in %v", p, spent, period)
		}
		return nil
	})
}

// anonMemoryMiB returns the resident anonymous memory of the process in MiB. The kernel cannot
// reclaim this memory.
func (p processID) anonMemoryMiB(t *testing.T) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p))
	must(t, err)
	kib, err := strconv.ParseFloat(string(regexp.MustCompile(`RssAnon:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	must(t, err)
	return kib / 1024
}
