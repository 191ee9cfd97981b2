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

	"redhen/provision/ident"
	"redhen/raftnode"
)

// LogRecorder collects the log records of all boxes in a circle. It records debug messages only if
// [Config.Logger] is set.
type LogRecorder struct {
	mu    sync.Mutex
	lines []LogLine
}

// LogLine is one record in a box's log.
type LogLine struct {
	Time    time.Time
	BoxName string
	Level   slog.Level
	Message string
	Attrs   string // key=value pairs, separated by spaces
}

// Find returns the records with the given message that the named box logged. If box is empty, it
// searches the records of all boxes.
func (r *LogRecorder) Find(box, message string) []LogLine {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.lines), func(l LogLine) bool {
		return l.Message != message || box != "" && l.BoxName != box
	})
}

// Reset discards all records collected so far.
func (r *LogRecorder) Reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = nil
}

// Dump writes the last n records of level Info or higher to the test's log.
func (r *LogRecorder) Dump(t testing.TB, n int) { r.DumpBefore(t, n, time.Now()) }

// DumpBefore is like [LogRecorder.Dump], but ignores records logged after end.
func (r *LogRecorder) DumpBefore(t testing.TB, n int, end time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	selected := slices.DeleteFunc(slices.Clone(r.lines), func(l LogLine) bool { return l.Level < slog.LevelInfo || l.Time.After(end) })
	for _, l := range selected[max(0, len(selected)-n):] {
		t.Logf("%s %s: %s %s", l.Time.Format("15:04:05.000"), l.BoxName, l.Message, l.Attrs)
	}
}

// newHandler returns a handler that records what one box logs and forwards it to next, if next is
// not nil.
func (r *LogRecorder) newHandler(box string, next *slog.Logger) slog.Handler {
	h := &recordingLogHandler{recorder: r, boxName: box}
	if next != nil {
		h.next = next.Handler().WithAttrs([]slog.Attr{slog.String("at", box)})
	}
	return h
}

// recordingLogHandler is the [slog.Handler] that adds the records of one box to a [LogRecorder].
type recordingLogHandler struct {
	recorder *LogRecorder
	boxName  string
	attrs    []slog.Attr
	next     slog.Handler
}

var _ slog.Handler = (*recordingLogHandler)(nil)

// Enabled implements slog.Handler.
func (h *recordingLogHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || h.next != nil
}

// Handle implements slog.Handler.
func (h *recordingLogHandler) Handle(ctx context.Context, r slog.Record) error {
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
	h.recorder.lines = append(h.recorder.lines, LogLine{r.Time, h.boxName, r.Level, r.Message, strings.Join(attrs, " ")})
	h.recorder.mu.Unlock()
	if h.next != nil && h.next.Enabled(ctx, r.Level) {
		return h.next.Handle(ctx, r)
	}
	return nil
}

// WithAttrs implements slog.Handler.
func (h *recordingLogHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	c := *h
	c.attrs = append(slices.Clone(h.attrs), attrs...)
	if h.next != nil {
		c.next = h.next.WithAttrs(attrs)
	}
	return &c
}

// WithGroup implements slog.Handler. It ignores the group, because the boxes do not use groups.
func (h *recordingLogHandler) WithGroup(string) slog.Handler { return h }

// FormatShardStatus formats a shard's status as one line. The line does not depend on which box is
// the leader.
func (c *Circle) FormatShardStatus(sh raftnode.ShardStatus) string {
	var voters, learners []string
	for _, m := range sh.Members {
		if m.IsVoter {
			voters = append(voters, c.BoxName(m.Box))
		} else {
			learners = append(learners, c.BoxName(m.Box))
		}
	}
	slices.Sort(voters)
	slices.Sort(learners)
	name := "space"
	if sh.Shard == ident.CircleShard {
		name = "circle"
	}
	parts := []string{fmt.Sprintf("%s: voters %s", name, strings.Join(voters, " "))}
	add := func(yes bool, format string, args ...any) {
		if yes {
			parts = append(parts, fmt.Sprintf(format, args...))
		}
	}
	add(len(learners) > 0, "learners %s", strings.Join(learners, " "))
	add(sh.Partitioned, "apart")
	add(sh.HasMissingChunks, "owes chunks")
	add(sh.PendingWriteCount > 0, "%d on their way", sh.PendingWriteCount)
	add(sh.FailureReason != "", "stopped: %s", sh.FailureReason)
	add(sh.HousekeepingError != "", "trouble: %s", sh.HousekeepingError)
	add(sh.RepairCount > 0, "mended %d", sh.RepairCount)
	return strings.Join(parts, ", ")
}
