package appliancetest

import (
	"strings"
	"sync"
)

// LogBuffer collects the log lines of a box in memory. It is safe for concurrent use.
type LogBuffer struct {
	mu    sync.Mutex
	lines []string
}

// Write implements io.Writer. Each call appends one line.
func (l *LogBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, strings.TrimSuffix(string(b), "\n"))
	return len(b), nil
}

// LinesContaining returns the lines that contain all the given substrings.
func (l *LogBuffer) LinesContaining(substrings ...string) []string {
	return l.matchingLines(0, substrings)
}

// SearcherForLaterLines returns a function that works like LinesContaining, but searches only the
// lines logged after this call.
func (l *LogBuffer) SearcherForLaterLines() func(substrings ...string) []string {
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

// tail returns the last n lines, joined by newlines.
func (l *LogBuffer) tail(n int) string {
	lines := l.LinesContaining()
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}
