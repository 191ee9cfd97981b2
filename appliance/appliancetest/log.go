package appliancetest

import (
	"net"
	"strings"
	"sync"
)

// LogBuffer is what a box has logged, line by line.
type LogBuffer struct {
	mu    sync.Mutex
	lines []string
}

// Write takes one line.
func (l *LogBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, strings.TrimSuffix(string(b), "\n"))
	return len(b), nil
}

// Lines returns the lines that contain all of the parts.
func (l *LogBuffer) Lines(substrings ...string) []string { return l.matchingLines(0, substrings) }

// LinesFromNow returns what gives the lines that are logged from now on, as Lines does.
func (l *LogBuffer) LinesFromNow() func(substrings ...string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	firstLine := len(l.lines)
	return func(substrings ...string) []string { return l.matchingLines(firstLine, substrings) }
}

func (l *LogBuffer) matchingLines(firstLine int, substrings []string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines[firstLine:] {
		matches := true
		for _, p := range substrings {
			matches = matches && strings.Contains(line, p)
		}
		if matches {
			found = append(found, line)
		}
	}
	return found
}

// tail returns the last n lines.
func (l *LogBuffer) tail(n int) string {
	lines := l.Lines()
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// idleListener is a door at which nobody knocks: a listener that only ends.
type idleListener struct {
	done      chan struct{}
	closeOnce func()
}

var _ net.Listener = (*idleListener)(nil)

func newIdleListener() *idleListener {
	s := &idleListener{done: make(chan struct{})}
	s.closeOnce = sync.OnceFunc(func() { close(s.done) })
	return s
}

// Accept waits for Close.
func (s *idleListener) Accept() (net.Conn, error) {
	<-s.done
	return nil, net.ErrClosed
}

// Close ends Accept.
func (s *idleListener) Close() error {
	s.closeOnce()
	return nil
}

// Addr is nowhere.
func (s *idleListener) Addr() net.Addr { return &net.UnixAddr{Name: "nowhere", Net: "unix"} }
