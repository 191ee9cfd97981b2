package wifi

import (
	"context"
	"time"
)

// Handshake says which component performs the WPA handshake.
type Handshake string

// The ways to perform the handshake.
const (
	// HandshakeOnHost leaves the handshake to wpa_supplicant. It is tried first, because the
	// firmware of Raspberry Pis fails with some routers (raspberrypi/linux#4976).
	HandshakeOnHost Handshake = "host"
	// HandshakeInChip leaves the handshake to the chip's firmware. It is the only way in which a
	// Raspberry Pi joins a WPA3-only network.
	HandshakeInChip Handshake = "chip"
)

// HandshakeSelector is a Radio that may be able to perform the handshake in both ways.
type HandshakeSelector interface {
	// SelectHandshake sets the way that Join uses. It may end the connection and take several
	// seconds. If the radio lacks that way, Join returns ErrUnsupportedHandshake.
	SelectHandshake(ctx context.Context, h Handshake) error
}

// fallbackRetryInterval is how often the second way is tried for a network that has been rejecting
// the box for some time. Each change of the way reloads the driver of a Raspberry Pi.
const fallbackRetryInterval = time.Hour

// joinWithFallback tries to join a network in the way that worked last, and then in the other way.
// It reports whether the radio supported any attempt, and whether the network is joined.
func (m *Manager) joinWithFallback(ctx context.Context, c joinCandidate) (supported, joined bool) {
	selector, ok := m.cfg.Radio.(HandshakeSelector)
	if !ok || c.IsOpen() {
		return m.joinOnce(ctx, c)
	}
	ways := []Handshake{HandshakeOnHost, HandshakeInChip}
	if m.preferredHandshakes[c.SSID] == HandshakeInChip {
		ways = []Handshake{HandshakeInChip, HandshakeOnHost}
	}
	if w := m.joinBackoffs[c.SSID]; w.network == c.Network && w.delay == maxJoinRetryDelay && time.Since(m.lastFallbackAt[c.SSID]) < fallbackRetryInterval {
		ways = ways[:1]
	} else {
		m.lastFallbackAt[c.SSID] = time.Now()
	}
	for _, h := range ways {
		if err := selector.SelectHandshake(ctx, h); err != nil {
			m.cfg.Logger.Warn("cannot select wifi handshake", "handshake", h, "err", err)
		}
		tried, joined := m.joinOnce(ctx, c)
		if joined || tried && !supported { // the way that worked, or else the first that is possible
			m.preferredHandshakes[c.SSID] = h
		}
		if supported = supported || tried; joined || ctx.Err() != nil {
			return supported, joined
		}
	}
	return supported, false
}
