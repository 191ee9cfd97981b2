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

// payload is what the uplink carries a second beside the headers of IP and TCP.
const payload = Uplink * 1448 / 1500

// housesBuilt numbers the houses of all streets.
var housesBuilt atomic.Int32

// house is a network namespace. Other houses reach it over the line, the tests through its home network.
type house struct {
	name   string
	public netip.Addr
	home   string // its address in the home network
}

// street is houses on one line.
type street struct {
	*Line
	houses []house
}

func newStreet(t *testing.T, houses int) street {
	var s street
	wans := map[netip.Addr]io.ReadWriter{}
	var carrying sync.WaitGroup
	t.Cleanup(carrying.Wait)
	for range houses {
		h, wan := newHouse(t)
		s.houses, wans[h.public] = append(s.houses, h), wan
	}
	s.Line = NewLine(wans)
	carrying.Go(func() { s.Run(t.Context()) })
	return s
}

// newHouse returns a house, and the far end of its line. Its namespace ends with the program.
func newHouse(t *testing.T) (house, *os.File) {
	n := housesBuilt.Add(1)
	h := house{fmt.Sprint("house", n), netip.AddrFrom4([4]byte{8, 1, byte(n), 2}), fmt.Sprintf("192.168.%d.2", n)}
	fd, err := nat.OpenTun(fmt.Sprint("wan", n))
	must(t, err)
	must(t, syscall.SetNonblock(fd, true))
	wan := os.NewFile(uintptr(fd), h.name)
	t.Cleanup(func() { wan.Close() })
	run(t, `ip netns add house%[1]d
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

// process is a running program, by its ID.
type process int

// start runs a program in the house until the test ends.
func (h house) start(t *testing.T, args ...string) process {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	tellIfFailed(t, log.Name())
	cmd := exec.Command("ip", append([]string{"netns", "exec", h.name}, args...)...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	must(t, cmd.Start())
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // with its children; fails when all are gone
		cmd.Wait()
	})
	return process(cmd.Process.Pid)
}

// busy is the processor time of all its threads so far (clock_getcpuclockid(3)).
func (p process) busy(t *testing.T) time.Duration {
	var spent syscall.Timespec
	if _, _, errno := syscall.Syscall(syscall.SYS_CLOCK_GETTIME, uintptr(^p<<3|2), uintptr(unsafe.Pointer(&spent)), 0); errno != 0 {
		t.Fatal("read a process's clock:", errno)
	}
	return time.Duration(spent.Nano())
}

// spends is the processor time that it takes while do runs.
func (p process) spends(t *testing.T, do func()) time.Duration {
	before := p.busy(t)
	do()
	return p.busy(t) - before
}

// memory is what the kernel cannot take back, in MiB.
func (p process) memory(t *testing.T) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p))
	must(t, err)
	kib, err := strconv.ParseFloat(string(regexp.MustCompile(`RssAnon:\s*(\d+)`).FindSubmatch(status)[1]), 64)
	must(t, err)
	return kib / 1024
}
