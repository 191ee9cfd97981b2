package ingress

import (
	"io"
	"slices"
	"sync"
)

// ConnSet limits open connections, so that a flood from several addresses cannot keep others out.
// The zero value is ready to use. It is safe for concurrent use.
type ConnSet struct {
	mu    sync.Mutex
	conns []visitorConn // oldest first
}

type visitorConn struct {
	io.Closer
	visitor string
}

// Add adds a connection of a visitor. If the set is at its limit, Add closes the oldest connection
// of whoever has the most. It returns false instead unless that is minLead more than visitor has.
func (s *ConnSet) Add(c io.Closer, visitor string, limit, minLead int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.conns) >= limit {
		counts := map[string]int{}
		for _, open := range s.conns {
			counts[open.visitor]++
		}
		victim := slices.MaxFunc(s.conns, func(a, b visitorConn) int { return counts[a.visitor] - counts[b.visitor] })
		if counts[victim.visitor]-counts[visitor] < minLead {
			return false
		}
		victim.Close()
		s.conns = slices.DeleteFunc(s.conns, func(open visitorConn) bool { return open == victim })
	}
	s.conns = append(s.conns, visitorConn{c, visitor})
	return true
}

// Remove forgets a connection, if the set has it.
func (s *ConnSet) Remove(c io.Closer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns = slices.DeleteFunc(s.conns, func(open visitorConn) bool { return open.Closer == c })
}
