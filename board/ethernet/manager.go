package ethernet

import (
	"context"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"redhen/board/ifaddr"
)

// pollInterval is the pause between two looks at the ports.
const pollInterval = time.Second

// Config says what Keep works with. All fields are needed.
type Config struct {
	Root  fs.FS // rooted at /
	SetUp func(Port) error
	// RunDHCP gets an address for a port, and keeps it until ctx ends.
	RunDHCP func(ctx context.Context, port string, priority ifaddr.RoutePriority) error
	Logger  *slog.Logger
}

// ManagePorts switches each port on, and has it hold an address while it has a cable. It returns
// when ctx has ended and all addresses are given up.
func ManagePorts(ctx context.Context, cfg Config) {
	m := &portManager{Config: cfg, failureLogged: map[Port]bool{}}
	defer m.reconcileLeases(ctx, nil)
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for {
		ports := ListPorts(m.Root)
		if m.bringUpPorts(ports) {
			ports = ListPorts(m.Root)
		}
		m.reconcileLeases(ctx, ports)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// portManager is what Keep knows.
type portManager struct {
	Config
	leases        []portLease
	failureLogged map[Port]bool // could not be switched on, which was told
}

// portLease is an address that is being kept.
type portLease struct {
	port     Port
	priority ifaddr.RoutePriority
	cancel   context.CancelFunc
	done     chan struct{} // closed when the address is given up
}

// bringUpPorts switches on the ports that are off, and reports whether there was one.
func (m *portManager) bringUpPorts(ports []Port) (anyDown bool) {
	for _, p := range ports {
		if p.IsUp {
			continue
		}
		anyDown = true
		if err := m.SetUp(p); err != nil && !m.failureLogged[p] {
			m.failureLogged[p] = true
			m.Logger.Warn("port stays off", "err", err)
		}
	}
	return anyDown
}

// reconcileLeases has the leases be those of the ports with a cable. One that failed begins anew.
func (m *portManager) reconcileLeases(ctx context.Context, ports []Port) {
	m.leases = slices.DeleteFunc(m.leases, func(l portLease) bool {
		if slices.Contains(ports, l.port) {
			return l.isDone()
		}
		l.cancel()
		<-l.done
		m.Logger.Info("cable out", "port", l.port.Name)
		return true
	})
	for _, p := range ports {
		if p.HasCarrier && !slices.ContainsFunc(m.leases, func(l portLease) bool { return l.port == p }) {
			m.startLease(ctx, p)
		}
	}
}

func (l portLease) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// startLease has an address got for a port, with the lowest rank that is free.
func (m *portManager) startLease(ctx context.Context, p Port) {
	leaseCtx, cancel := context.WithCancel(ctx)
	l := portLease{port: p, cancel: cancel, done: make(chan struct{})}
	for slices.ContainsFunc(m.leases, func(o portLease) bool { return o.priority == l.priority }) {
		l.priority++
	}
	m.leases = append(m.leases, l)
	m.Logger.Info("cable in", "port", p.Name)
	go func() { // ends with l.end
		defer close(l.done)
		defer cancel()
		if err := m.RunDHCP(leaseCtx, p.Name, l.priority); err != nil {
			m.Logger.Warn("address by cable", "port", p.Name, "err", err)
		}
	}()
}
