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
	UplinkBytesPerSecond = 40e6 / 8               // bytes of IP packets a second that a house sends
	RoundTripTime        = 100 * time.Millisecond // there and back
	maxQueueDelay        = 100 * time.Millisecond // a router drops what would wait longer
	maxPacketsInFlight   = 1 << 14                // packets of one house on their way, at most
)

// WAN carries IP packets between houses. Each sends at the rate of its uplink, through its router's
// queue, and receives without a bound. It is safe for concurrent use.
type WAN struct {
	houses map[netip.Addr]io.ReadWriter

	mu          sync.Mutex // guards the rest
	unthrottled bool
	blackholed  map[netip.Addr]bool
	bytesSent   map[[2]netip.Addr]int64
}

// inFlightPacket is a packet on its way.
type inFlightPacket struct {
	packet      []byte
	dest        io.Writer
	arrivalTime time.Time
}

// NewWAN joins houses by their addresses. One read of a house is one packet, and so is one write.
func NewWAN(houses map[netip.Addr]io.ReadWriter) *WAN {
	return &WAN{houses: houses, blackholed: map[netip.Addr]bool{}, bytesSent: map[[2]netip.Addr]int64{}}
}

// Run carries packets until every house has failed a read. When ctx ends, those on their way are lost.
func (l *WAN) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for from := range l.houses {
		inFlight := make(chan inFlightPacket, maxPacketsInFlight)
		wg.Go(func() { l.runRouter(from, inFlight) })
		wg.Go(func() { deliverPackets(ctx, inFlight) })
	}
	wg.Wait()
}

// SetBlackholed drops all that a house sends or is sent, or lets it pass again.
func (l *WAN) SetBlackholed(house netip.Addr, blackholed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blackholed[house] = blackholed
}

// SetUnthrottled takes rate and delay away, or gives them back: for what only prepares a measurement.
func (l *WAN) SetUnthrottled(unthrottled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unthrottled = unthrottled
}

// BytesSent is how many bytes one house has sent to another, with their IP headers and with those that were dropped.
func (l *WAN) BytesSent(from, to netip.Addr) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.bytesSent[[2]netip.Addr{from, to}]
}

// runRouter is the router of a house.
func (l *WAN) runRouter(from netip.Addr, inFlight chan<- inFlightPacket) {
	defer close(inFlight)
	buf := make([]byte, 1<<16)
	var busyUntil time.Time // from when on the uplink has sent all that waits
	for {
		n, err := l.houses[from].Read(buf)
		if err != nil {
			return
		}
		to, unthrottled := l.routePacket(from, buf[:n])
		now := time.Now()
		switch queueDelay := max(0, busyUntil.Sub(now)); {
		case to == nil || queueDelay > maxQueueDelay:
		case unthrottled:
			inFlight <- inFlightPacket{bytes.Clone(buf[:n]), to, now}
		default:
			busyUntil = now.Add(queueDelay + time.Duration(n)*time.Second/UplinkBytesPerSecond)
			inFlight <- inFlightPacket{bytes.Clone(buf[:n]), to, busyUntil.Add(RoundTripTime / 2)}
		}
	}
}

// routePacket counts a packet and returns the house that gets it, nil for none.
func (l *WAN) routePacket(from netip.Addr, packet []byte) (house io.Writer, unthrottled bool) {
	if len(packet) < 20 || packet[0]>>4 != 4 { // RFC 791
		return nil, false
	}
	to := netip.AddrFrom4([4]byte(packet[16:20]))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.bytesSent[[2]netip.Addr{from, to}] += int64(len(packet))
	if l.blackholed[from] || l.blackholed[to] {
		return nil, false
	}
	return l.houses[to], l.unthrottled
}

func deliverPackets(ctx context.Context, inFlight <-chan inFlightPacket) {
	for f := range inFlight {
		if ctx.Err() == nil {
			time.Sleep(time.Until(f.arrivalTime))
			f.dest.Write(f.packet) // what does not fit is lost, as on any line
		}
	}
}
