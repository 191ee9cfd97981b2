package raftnodetest

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// LogRecorder is what the boxes of a circle logged, at every level.
type LogRecorder struct {
	mu    sync.Mutex
	lines []LogLine
}

// LogLine is one line of a box's log.
type LogLine struct {
	Time    time.Time
	Box     string
	Level   slog.Level
	Message string
	Attrs   string // key=value, separated by spaces
}

// Find returns the lines of one message, of a box or of all ("").
func (s *LogRecorder) Find(box, message string) []LogLine {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.lines), func(l LogLine) bool {
		return l.Message != message || box != "" && l.Box != box
	})
}

// Reset forgets what was said so far.
func (s *LogRecorder) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = nil
}

// Dump writes the last n lines of info and above into a test's log.
func (s *LogRecorder) Dump(t testing.TB, n int) { s.DumpBefore(t, n, time.Now()) }

// DumpBefore is Dump of what was said up to a moment.
func (s *LogRecorder) DumpBefore(t testing.TB, n int, end time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	selected := slices.DeleteFunc(slices.Clone(s.lines), func(l LogLine) bool { return l.Level < slog.LevelInfo || l.Time.After(end) })
	for _, l := range selected[max(0, len(selected)-n):] {
		t.Logf("%s %s: %s %s", l.Time.Format("15:04:05.000"), l.Box, l.Message, l.Attrs)
	}
}

// newHandler collects what one box logs, and passes it on to next if there is one.
func (s *LogRecorder) newHandler(box string, next *slog.Logger) slog.Handler {
	h := &recordingHandler{recorder: s, box: box}
	if next != nil {
		h.next = next.Handler().WithAttrs([]slog.Attr{slog.String("at", box)})
	}
	return h
}

type recordingHandler struct {
	recorder *LogRecorder
	box      string
	attrs    []slog.Attr
	next     slog.Handler
}

var _ slog.Handler = (*recordingHandler)(nil)

// Enabled implements slog.Handler.
func (h *recordingHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.next != nil
}

// Handle implements slog.Handler.
func (h *recordingHandler) Handle(ctx context.Context, r slog.Record) error {
	var attrs []string
	add := func(a slog.Attr) bool {
		attrs = append(attrs, fmt.Sprintf("%s=%v", a.Key, a.Value))
		return true
	}
	for _, a := range h.attrs {
		add(a)
	}
	r.Attrs(add)
	h.recorder.mu.Lock()
	h.recorder.lines = append(h.recorder.lines, LogLine{r.Time, h.box, r.Level, r.Message, strings.Join(attrs, " ")})
	h.recorder.mu.Unlock()
	if h.next != nil && h.next.Enabled(ctx, r.Level) {
		return h.next.Handle(ctx, r)
	}
	return nil
}

// WithAttrs implements slog.Handler.
func (h *recordingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	c := *h
	c.attrs = append(slices.Clone(h.attrs), attrs...)
	if h.next != nil {
		c.next = h.next.WithAttrs(attrs)
	}
	return &c
}

// WithGroup implements slog.Handler; nobody here uses groups.
func (h *recordingHandler) WithGroup(string) slog.Handler { return h }
