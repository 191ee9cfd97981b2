package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// Default parameters of the simulated network between the houses.
const (
	UplinkBytesPerSecond       = 40e6 / 8               // upload rate of a house, IP headers included
	RoundTripTime              = 100 * time.Millisecond // between any two houses
	maxQueueDelay              = 100 * time.Millisecond // a router drops packets that would wait longer
	maxPacketsInFlightPerHouse = 1 << 14                // per sending house
)

// Line describes the uplink of every house and the path behind it.
type Line struct {
	BytesPerSecond float64 // upload rate, IP headers included
	RoundTripTime  time.Duration
	MaxQueueDelay  time.Duration // the router drops packets that would wait longer
	// Policed replaces the queue with a token bucket of the same size. The router then drops the
	// same packets, but forwards the others without delay.
	Policed bool
	// LossRate is the fraction of packets that are lost at random after they have used the uplink.
	LossRate float64
	// BurstLength is the mean number of consecutive packets that are lost. Zero means that losses
	// are independent of each other.
	BurstLength float64
}

// lossChance returns the probability that a packet is lost, given the fate of the one before it.
// Bursts follow the Gilbert-Elliott model with a good state that loses nothing and a bad state that
// loses everything.
func (l Line) lossChance(afterLoss bool) float64 {
	switch {
	case l.BurstLength == 0:
		return l.LossRate
	case afterLoss:
		return 1 - 1/l.BurstLength
	}
	return l.LossRate / (1 - l.LossRate) / l.BurstLength
}

// WAN is a simulated wide-area network that carries IP packets between houses. Each house sends
// through its router's queue at the rate of its uplink. The receive rate is unlimited. A WAN is
// safe for concurrent use.
type WAN struct {
	houseLinks map[netip.Addr]io.ReadWriter

	mu                   sync.Mutex // guards the fields below
	line                 Line
	isUnthrottled        bool
	blackholedHouses     map[netip.Addr]bool
	bytesSentByHousePair map[[2]netip.Addr]int64
}

// inFlightPacket is a packet that has been sent and has not arrived yet.
type inFlightPacket struct {
	packet      []byte
	dest        io.Writer
	arrivalTime time.Time
}

// NewWAN connects the given houses, which are keyed by IP address. Each Read from a house must
// return one packet, and each Write to a house delivers one packet.
func NewWAN(houses map[netip.Addr]io.ReadWriter) *WAN {
	line := Line{BytesPerSecond: UplinkBytesPerSecond, RoundTripTime: RoundTripTime, MaxQueueDelay: maxQueueDelay}
	return &WAN{line: line, houseLinks: houses, blackholedHouses: map[netip.Addr]bool{}, bytesSentByHousePair: map[[2]netip.Addr]int64{}}
}

// Run forwards packets until a read has failed for every house. When ctx is cancelled, packets in
// flight are dropped.
func (w *WAN) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for from := range w.houseLinks {
		inFlight := make(chan inFlightPacket, maxPacketsInFlightPerHouse)
		wg.Go(func() { w.runRouter(from, inFlight) })
		wg.Go(func() { deliverPackets(ctx, inFlight) })
	}
	wg.Wait()
}

// SetLine replaces the default parameters of the network.
func (w *WAN) SetLine(line Line) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.line = line
}

// SetBlackholed sets whether all packets from and to a house are dropped.
func (w *WAN) SetBlackholed(house netip.Addr, blackholed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blackholedHouses[house] = blackholed
}

// SetUnthrottled sets whether packets bypass the rate limit and the delay. It speeds up the steps
// that only prepare a measurement.
func (w *WAN) SetUnthrottled(unthrottled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isUnthrottled = unthrottled
}

// BytesSent returns the number of bytes that one house has sent to another. The count includes IP
// headers and dropped packets.
func (w *WAN) BytesSent(from, to netip.Addr) int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.bytesSentByHousePair[[2]netip.Addr{from, to}]
}

// runRouter acts as the router of a house. It reads the house's packets and schedules their
// arrival.
func (w *WAN) runRouter(from netip.Addr, inFlight chan<- inFlightPacket) {
	defer close(inFlight)
	buf := make([]byte, 1<<16)
	random := rand.New(rand.NewPCG(uint64(binary.BigEndian.Uint32(from.AsSlice())), 0))
	var busyUntil time.Time // when the uplink will have sent all queued packets
	var isLost bool
	for {
		n, err := w.houseLinks[from].Read(buf)
		if err != nil {
			return
		}
		to, line, unthrottled := w.routePacket(from, buf[:n])
		now := time.Now()
		switch queueDelay := max(0, busyUntil.Sub(now)); {
		case to == nil || queueDelay > line.MaxQueueDelay:
		case unthrottled:
			inFlight <- inFlightPacket{bytes.Clone(buf[:n]), to, now}
		default:
			busyUntil = now.Add(queueDelay + time.Duration(n)*time.Second/time.Duration(line.BytesPerSecond))
			sentAt := busyUntil
			if line.Policed {
				sentAt = now
			}
			if isLost = random.Float64() < line.lossChance(isLost); !isLost {
				inFlight <- inFlightPacket{bytes.Clone(buf[:n]), to, sentAt.Add(line.RoundTripTime / 2)}
			}
		}
	}
}

// routePacket counts a packet and returns its destination house, or nil if the packet is to be
// dropped. It also returns the current settings of the network.
func (w *WAN) routePacket(from netip.Addr, packet []byte) (house io.Writer, line Line, unthrottled bool) {
	if len(packet) < 20 || packet[0]>>4 != 4 { // not an IPv4 header (RFC 791)
		return nil, line, false
	}
	to := netip.AddrFrom4([4]byte(packet[16:20]))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.bytesSentByHousePair[[2]netip.Addr{from, to}] += int64(len(packet))
	if w.blackholedHouses[from] || w.blackholedHouses[to] {
		return nil, line, false
	}
	return w.houseLinks[to], w.line, w.isUnthrottled
}

// deliverPackets writes each packet to its destination at its arrival time.
func deliverPackets(ctx context.Context, inFlight <-chan inFlightPacket) {
	for f := range inFlight {
		if ctx.Err() == nil {
			time.Sleep(time.Until(f.arrivalTime))
			f.dest.Write(f.packet) // a failed write drops the packet, as a real network would
		}
	}
}
