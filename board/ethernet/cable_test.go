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

// socket is an interface of a machine.
type socket struct {
	index     int
	has       string // folders in /sys
	on, cable bool
}

type ranks = map[string]ifaddr.Rank

// machine is /sys as the kernel has it: a port that is off does not say whether it has a cable.
type machine struct {
	mu      sync.Mutex // guards what follows
	sockets map[string]*socket
	held    ranks
	asked   int
	fail    error // of the next lease
}

func (m *machine) do(fn func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	fn()
}

func (m *machine) Open(name string) (fs.File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	sys := fstest.MapFS{}
	for iface, s := range m.sockets {
		put := func(file string, v any) {
			sys["sys/class/net/"+iface+"/"+file] = &fstest.MapFile{Data: fmt.Appendln(nil, v)}
		}
		put("ifindex", s.index)
		put("flags", "0x1002")
		for dir := range strings.FieldsSeq(s.has) {
			put(dir+"/uevent", "")
		}
		if s.on {
			put("flags", "0x1003")
			put("carrier", map[bool]int{true: 1}[s.cable])
		}
	}
	return sys.Open(name)
}

func (m *machine) switchOn(p Port) error {
	m.do(func() { m.sockets[p.Name].on = true })
	return nil
}

func (m *machine) lease(ctx context.Context, port string, rank ifaddr.Rank) (err error) {
	m.do(func() { m.held[port], m.asked, err, m.fail = rank, m.asked+1, m.fail, nil })
	defer m.do(func() { delete(m.held, port) })
	if err == nil {
		<-ctx.Done()
	}
	return err
}

// Rule: just the ports that have a cable hold an address, each with a rank of its own.
func TestAddressesFollowTheCables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := map[string]*socket{
			"lo": {1, "", true, true}, "wlan0": {2, "device phy80211", true, true},
			"eth0": {3, "device", false, false}, "eth1": {4, "device", false, false},
		}
		m := &machine{sockets: s, held: ranks{}}
		ctx, end := context.WithCancel(t.Context())
		go Keep(ctx, Config{Root: m, SwitchOn: m.switchOn, Lease: m.lease, Logger: slog.New(slog.DiscardHandler)})
		for _, step := range []struct {
			what  string
			do    func()
			held  ranks
			asked int
		}{
			{"no cable", func() {}, nil, 0},
			{"a cable in the second port", func() { s["eth1"].cable = true }, ranks{"eth1": 0}, 1},
			{"it moves to the first", func() { s["eth0"].cable, s["eth1"].cable = true, false }, ranks{"eth0": 0}, 2},
			{"an adapter", func() { s["usb0"] = &socket{5, "device", false, true} }, ranks{"eth0": 0, "usb0": 1}, 3},
			{"another of its name", func() { s["usb0"] = &socket{6, "device", false, true} }, ranks{"eth0": 0, "usb0": 1}, 4},
			{"the first cable goes", func() { s["eth0"].cable = false }, ranks{"usb0": 1}, 4},
			{"a lease fails once", func() { s["eth1"].cable, m.fail = true, errors.New("no memory") }, ranks{"eth1": 0, "usb0": 1}, 6},
			{"the adapter goes", func() { delete(s, "usb0") }, ranks{"eth1": 0}, 6},
			{"the end", end, nil, 6},
		} {
			m.do(step.do)
			time.Sleep(3 * lookEvery)
			synctest.Wait()
			m.do(func() {
				if !maps.Equal(m.held, step.held) || m.asked != step.asked {
					t.Errorf("%s: %v after %d leases, want %v after %d", step.what, m.held, m.asked, step.held, step.asked)
				}
			})
		}
	})
}
