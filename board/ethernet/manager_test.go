package ethernet

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"redhen/board/ifaddr"
)

// fakeInterface is one network interface of a fakeMachine.
type fakeInterface struct {
	index          int
	sysfsDirs      string // its subdirectories in /sys, separated by spaces
	isUp, hasCable bool
}

type priorityByPort = map[string]ifaddr.RoutePriority

// fakeMachine imitates the kernel's /sys. As in the kernel, a port that is down does not report
// whether it has a cable.
type fakeMachine struct {
	mu           sync.Mutex // guards the fields below
	interfaces   map[string]*fakeInterface
	activeLeases priorityByPort
	leaseCount   int
	nextLeaseErr error // returned by the next call of runDHCP
}

func (m *fakeMachine) withLock(fn func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	fn()
}

func (m *fakeMachine) Open(name string) (fs.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	sys := fstest.MapFS{}
	for iface, s := range m.interfaces {
		put := func(file string, v any) {
			sys["sys/class/net/"+iface+"/"+file] = &fstest.MapFile{Data: fmt.Appendln(nil, v)}
		}
		put("ifindex", s.index)
		put("flags", "0x1002")
		for dir := range strings.FieldsSeq(s.sysfsDirs) {
			put(dir+"/uevent", "")
		}
		if s.isUp {
			put("flags", "0x1003")
			put("carrier", map[bool]int{true: 1}[s.hasCable])
		}
	}
	return sys.Open(name)
}

func (m *fakeMachine) setUp(p Port) error {
	m.withLock(func() { m.interfaces[p.Name].isUp = true })
	return nil
}

func (m *fakeMachine) runDHCP(ctx context.Context, port string, priority ifaddr.RoutePriority) (err error) {
	m.withLock(func() {
		m.activeLeases[port], m.leaseCount, err, m.nextLeaseErr = priority, m.leaseCount+1, m.nextLeaseErr, nil
	})
	defer m.withLock(func() { delete(m.activeLeases, port) })
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// Exactly the ports that have a cable hold an address, and each has a different route priority.
func TestManagePorts_LeasesFollowCables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := map[string]*fakeInterface{
			"lo": {1, "", true, true}, "wlan0": {2, "device phy80211", true, true},
			"eth0": {3, "device", false, false}, "eth1": {4, "device", false, false},
		}
		m := &fakeMachine{interfaces: s, activeLeases: priorityByPort{}}
		ctx, cancel := context.WithCancel(t.Context())
		go ManagePorts(ctx, Config{RootFS: m, BringPortUp: m.setUp, RunDHCP: m.runDHCP, Logger: slog.New(slog.DiscardHandler)})
		for _, step := range []struct {
			what         string
			do           func()
			activeLeases priorityByPort
			leaseCount   int
		}{
			{"no cable", func() {}, nil, 0},
			{"a cable in the second port", func() { s["eth1"].hasCable = true }, priorityByPort{"eth1": 0}, 1},
			{"it moves to the first", func() { s["eth0"].hasCable, s["eth1"].hasCable = true, false }, priorityByPort{"eth0": 0}, 2},
			{"an adapter", func() { s["usb0"] = &fakeInterface{5, "device", false, true} }, priorityByPort{"eth0": 0, "usb0": 1}, 3},
			{"another of its name", func() { s["usb0"] = &fakeInterface{6, "device", false, true} }, priorityByPort{"eth0": 0, "usb0": 1}, 4},
			{"the first cable goes", func() { s["eth0"].hasCable = false }, priorityByPort{"usb0": 1}, 4},
			{"a lease fails once", func() { s["eth1"].hasCable, m.nextLeaseErr = true, errors.New("no memory") }, priorityByPort{"eth1": 0, "usb0": 1}, 6},
			{"the adapter goes", func() { delete(s, "usb0") }, priorityByPort{"eth1": 0}, 6},
			{"the end", cancel, nil, 6},
		} {
			m.withLock(step.do)
			time.Sleep(3 * pollInterval)
			synctest.Wait()
			m.withLock(func() {
				if !maps.Equal(m.activeLeases, step.activeLeases) || m.leaseCount != step.leaseCount {
					t.Errorf("%s: %v after %d leases, want %v after %d", step.what, m.activeLeases, m.leaseCount, step.activeLeases, step.leaseCount)
				}
			})
		}
	})
}
