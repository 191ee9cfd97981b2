package ethernet

import (
	"context"
	"io/fs"
	"log/slog"
	"slices"
	"time"

	"redhen/board/ifaddr"
)

// lookEvery is the pause between two looks at the ports.
const lookEvery = time.Second

// Config says what Keep works with. All fields are needed.
type Config struct {
	Root     fs.FS // rooted at /
	SwitchOn func(Port) error
	// Lease gets an address for a port, and keeps it until ctx ends.
	Lease  func(ctx context.Context, port string, rank ifaddr.Rank) error
	Logger *slog.Logger
}

// Keep switches each port on, and has it hold an address while it has a cable. It returns
// when ctx has ended and all addresses are given up.
func Keep(ctx context.Context, cfg Config) {
	k := &keeper{Config: cfg, broken: map[Port]bool{}}
	defer k.follow(ctx, nil)
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for {
		ports := Ports(k.Root)
		if k.switchOn(ports) {
			ports = Ports(k.Root)
		}
		k.follow(ctx, ports)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// keeper is what Keep knows.
type keeper struct {
	Config
	leases []lease
	broken map[Port]bool // could not be switched on, which was told
}

// lease is an address that is being kept.
type lease struct {
	port Port
	rank ifaddr.Rank
	end  context.CancelFunc
	done chan struct{} // closed when the address is given up
}

// switchOn switches on the ports that are off, and reports whether there was one.
func (k *keeper) switchOn(ports []Port) (some bool) {
	for _, p := range ports {
		if p.On {
			continue
		}
		some = true
		if err := k.SwitchOn(p); err != nil && !k.broken[p] {
			k.broken[p] = true
			k.Logger.Warn("port stays off", "err", err)
		}
	}
	return some
}

// follow has the leases be those of the ports with a cable. One that failed begins anew.
func (k *keeper) follow(ctx context.Context, ports []Port) {
	k.leases = slices.DeleteFunc(k.leases, func(l lease) bool {
		if slices.Contains(ports, l.port) {
			return l.over()
		}
		l.end()
		<-l.done
		k.Logger.Info("cable out", "port", l.port.Name)
		return true
	})
	for _, p := range ports {
		if p.Plugged && !slices.ContainsFunc(k.leases, func(l lease) bool { return l.port == p }) {
			k.begin(ctx, p)
		}
	}
}

func (l lease) over() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// begin has an address got for a port, with the lowest rank that is free.
func (k *keeper) begin(ctx context.Context, p Port) {
	life, end := context.WithCancel(ctx)
	l := lease{port: p, end: end, done: make(chan struct{})}
	for slices.ContainsFunc(k.leases, func(o lease) bool { return o.rank == l.rank }) {
		l.rank++
	}
	k.leases = append(k.leases, l)
	k.Logger.Info("cable in", "port", p.Name)
	go func() { // ends with l.end
		defer close(l.done)
		defer end()
		if err := k.Lease(life, p.Name, l.rank); err != nil {
			k.Logger.Warn("address by cable", "port", p.Name, "err", err)
		}
	}()
}
