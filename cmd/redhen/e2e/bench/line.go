package bench

import (
	"bytes"
	"context"
	"io"
	"net/netip"
	"sync"
	"time"
)

// The line between the houses.
const (
	Uplink  = 40e6 / 8               // bytes of IP packets a second that a house sends
	Trip    = 100 * time.Millisecond // there and back
	queue   = 100 * time.Millisecond // a router drops what would wait longer
	flights = 1 << 14                // packets of one house on their way, at most
)

// Line carries IP packets between houses. Each sends at the rate of its uplink, through its router's
// queue, and receives without a bound. It is safe for concurrent use.
type Line struct {
	houses map[netip.Addr]io.ReadWriter

	mu     sync.Mutex // guards the rest
	free   bool
	silent map[netip.Addr]bool
	sent   map[[2]netip.Addr]int64
}

// flight is a packet on its way.
type flight struct {
	packet  []byte
	to      io.Writer
	arrives time.Time
}

// NewLine joins houses by their addresses. One read of a house is one packet, and so is one write.
func NewLine(houses map[netip.Addr]io.ReadWriter) *Line {
	return &Line{houses: houses, silent: map[netip.Addr]bool{}, sent: map[[2]netip.Addr]int64{}}
}

// Run carries packets until every house has failed a read. When ctx ends, those on their way are lost.
func (l *Line) Run(ctx context.Context) {
	var all sync.WaitGroup
	for from := range l.houses {
		way := make(chan flight, flights)
		all.Go(func() { l.send(from, way) })
		all.Go(func() { deliver(ctx, way) })
	}
	all.Wait()
}

// Silence drops all that a house sends or is sent, or lets it pass again.
func (l *Line) Silence(house netip.Addr, silent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.silent[house] = silent
}

// Free takes rate and delay away, or gives them back: for what only prepares a measurement.
func (l *Line) Free(free bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.free = free
}

// Sent is how many bytes one house has sent to another, with their IP headers and with those that were dropped.
func (l *Line) Sent(from, to netip.Addr) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.sent[[2]netip.Addr{from, to}]
}

// send is the router of a house.
func (l *Line) send(from netip.Addr, way chan<- flight) {
	defer close(way)
	buf := make([]byte, 1<<16)
	var idle time.Time // from when on the uplink has sent all that waits
	for {
		n, err := l.houses[from].Read(buf)
		if err != nil {
			return
		}
		to, free := l.route(from, buf[:n])
		now := time.Now()
		switch waits := max(0, idle.Sub(now)); {
		case to == nil || waits > queue:
		case free:
			way <- flight{bytes.Clone(buf[:n]), to, now}
		default:
			idle = now.Add(waits + time.Duration(n)*time.Second/Uplink)
			way <- flight{bytes.Clone(buf[:n]), to, idle.Add(Trip / 2)}
		}
	}
}

// route counts a packet and returns the house that gets it, nil for none.
func (l *Line) route(from netip.Addr, packet []byte) (house io.Writer, free bool) {
	if len(packet) < 20 || packet[0]>>4 != 4 { // RFC 791
		return nil, false
	}
	to := netip.AddrFrom4([4]byte(packet[16:20]))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent[[2]netip.Addr{from, to}] += int64(len(packet))
	if l.silent[from] || l.silent[to] {
		return nil, false
	}
	return l.houses[to], l.free
}

func deliver(ctx context.Context, way <-chan flight) {
	for f := range way {
		if ctx.Err() == nil {
			time.Sleep(time.Until(f.arrives))
			f.to.Write(f.packet) // what does not fit is lost, as on any line
		}
	}
}
