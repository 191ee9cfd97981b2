//go:build !race || long

package p2ptransport_test

import (
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// lineFaults applies the losses and the policer of a testLine to the sockets of one house.
type lineFaults struct {
	mu        sync.Mutex // guards the fields below
	line      testLine
	random    *rand.Rand
	inBurst   bool
	busyUntil time.Time // when the policer's bucket will be full again
}

func newLineFaults() *lineFaults { return &lineFaults{random: rand.New(rand.NewPCG(rand.Uint64(), 0))} }

func (f *lineFaults) set(line testLine) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.line = line
}

// isLost decides the fate of the next incoming packet. Bursts follow Gilbert's model with two states.
func (f *lineFaults) isLost() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	chance := f.line.lossRate
	if n := f.line.burstLength; n > 0 && f.inBurst {
		chance = 1 - 1/n
	} else if n > 0 {
		chance /= n * (1 - chance)
	}
	f.inBurst = f.random.Float64() < chance
	return f.inBurst
}

// isPoliced reports whether the policer drops an outgoing packet with the given payload size.
func (f *lineFaults) isPoliced(size int) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	used := max(0, time.Until(f.busyUntil))
	if !f.line.policed || used > f.line.queue {
		return f.line.policed
	}
	f.busyUntil = time.Now().Add(used + time.Duration(float64(size+28)*8/f.line.bitsPerSecond*1e9))
	return false
}

type listenFunc = func(string, *net.UDPAddr) (net.PacketConn, error)

func (f *lineFaults) wrap(listen listenFunc) listenFunc {
	return func(network string, addr *net.UDPAddr) (net.PacketConn, error) {
		conn, err := listen(network, addr)
		return faultyConn{conn, f}, err
	}
}

type faultyConn struct {
	net.PacketConn
	faults *lineFaults
}

func (c faultyConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		if n, from, err := c.PacketConn.ReadFrom(b); err != nil || !c.faults.isLost() {
			return n, from, err
		}
	}
}

func (c faultyConn) WriteTo(b []byte, to net.Addr) (int, error) {
	if c.faults.isPoliced(len(b)) {
		return len(b), nil
	}
	return c.PacketConn.WriteTo(b, to)
}

// SetReadBuffer and SetWriteBuffer keep quic-go from logging a warning.
func (faultyConn) SetReadBuffer(int) error  { return nil }
func (faultyConn) SetWriteBuffer(int) error { return nil }
