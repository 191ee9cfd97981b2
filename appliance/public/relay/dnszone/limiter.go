package dnszone

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"
)

// A network is an IPv4 /24 or an IPv6 /56.
const (
	maxUDPAnswersPerSecond = 100 // per network
	maxTCPConnsPerNetwork  = 32
	maxTCPConns            = 1024

	limiterBuckets = 4096
)

// limiter limits the UDP answers and TCP connections of each client network. It hashes networks
// into a fixed number of buckets, so that forged source addresses cannot use up memory.
type limiter struct {
	seed maphash.Seed

	mu         sync.Mutex
	second     int64 // the Unix time to which answers applies
	answers    [limiterBuckets]int
	conns      [limiterBuckets]int
	totalConns int
}

func (l *limiter) bucket(client netip.Addr) uint64 {
	bits := 56
	if client = client.Unmap(); client.Is4() {
		bits = 24
	}
	return maphash.Comparable(l.seed, netip.PrefixFrom(client, bits).Masked()) % limiterBuckets
}

// allowAnswer counts a UDP query and reports whether it may get a full answer.
func (l *limiter) allowAnswer(client netip.Addr, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Unix() != l.second {
		l.second = now.Unix()
		clear(l.answers[:])
	}
	b := l.bucket(client)
	l.answers[b]++
	return l.answers[b] <= maxUDPAnswersPerSecond
}

// acquireConn reports whether the client may open a TCP connection. If so, the caller must call
// releaseConn when the connection ends.
func (l *limiter) acquireConn(client netip.Addr) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := l.bucket(client)
	if l.totalConns >= maxTCPConns || l.conns[b] >= maxTCPConnsPerNetwork {
		return false
	}
	l.conns[b]++
	l.totalConns++
	return true
}

func (l *limiter) releaseConn(client netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[l.bucket(client)]--
	l.totalConns--
}
