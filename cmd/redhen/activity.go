package main

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/i18n"
)

// activityDelay is how long a command may print nothing before it shows that it is still working.
const activityDelay = 2 * time.Second

// serverCommands run until they are stopped, so that their silence needs no explanation.
var serverCommands = []string{"run", "relay", "service run", "demo"}

// activityLine shows in a terminal that a silent command is still working, with the elapsed time and
// the transferred bytes. It gives way to all other output, to prompts and to a [progressLine]. It is
// safe for concurrent use, and a nil line does nothing.
type activityLine struct {
	out       io.Writer
	startedAt time.Time
	bytes     atomic.Int64
	stopped   chan struct{}
	drawing   sync.WaitGroup

	mu        sync.Mutex
	task      string    // what the command is doing, if it has said so
	writtenAt time.Time // of the last other output
	isMidLine bool      // the other output has left the cursor in a line, as a prompt does
	isDrawn   bool
}

// startActivity starts a.activity if standard error is a terminal and the output is not JSON.
func (a *app) startActivity(cmd *cobra.Command) {
	isServer := slices.Contains(serverCommands, currentName(cmd))
	if a.jsonOutput || isServer || !isTerminal(a.stderr) {
		return
	}
	a.activity = startActivityLine(a.stderr)
	a.stderr = activityWriter{a.stderr, a.activity}
	if isTerminal(a.stdout) {
		a.stdout = activityWriter{a.stdout, a.activity}
	}
}

// startActivityLine returns a line that draws itself until it is stopped.
func startActivityLine(out io.Writer) *activityLine {
	now := time.Now()
	l := &activityLine{out: out, startedAt: now, writtenAt: now, stopped: make(chan struct{})}
	l.drawing.Go(func() {
		for {
			select {
			case <-time.After(time.Second):
				l.draw()
			case <-l.stopped:
				return
			}
		}
	})
	return l
}

func (l *activityLine) draw() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isMidLine || time.Since(l.writtenAt) < activityDelay {
		return
	}
	text := time.Since(l.startedAt).Round(time.Second).String()
	if n := l.bytes.Load(); n > 0 {
		text += ", " + i18n.English().FormatBytes(n) + " transferred"
	}
	fmt.Fprintf(l.out, "\r%s: %s …\x1b[K", cmp.Or(l.task, "Working"), text)
	l.isDrawn = true
}

// erase removes the line from the screen. The caller holds mu.
func (l *activityLine) erase() {
	if l.isDrawn {
		l.isDrawn = false
		io.WriteString(l.out, eraseLine)
	}
}

// stop removes the line permanently.
func (l *activityLine) stop() {
	if l == nil {
		return
	}
	close(l.stopped)
	l.drawing.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.erase()
}

// setTask makes the line name what the command is doing. The text must not come from users.
func (l *activityLine) setTask(task string) {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.task = task
}

// noteLineEnd tells the line that the user has pressed Enter, which the terminal has echoed.
func (l *activityLine) noteLineEnd() {
	if l == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.isMidLine = false
	l.writtenAt = time.Now()
}

// count returns a reader that adds what is read from r to the transferred bytes.
func (l *activityLine) count(r io.Reader) io.Reader {
	if l == nil {
		return r
	}
	return io.TeeReader(r, byteCounter{&l.bytes})
}

type byteCounter struct{ total *atomic.Int64 }

func (c byteCounter) Write(p []byte) (int, error) {
	c.total.Add(int64(len(p)))
	return len(p), nil
}

// activityWriter writes to a terminal on which an [activityLine] may be drawn.
type activityWriter struct {
	io.Writer
	line *activityLine
}

func (w activityWriter) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	w.line.mu.Lock()
	defer w.line.mu.Unlock()
	w.line.erase()
	w.line.writtenAt = time.Now()
	w.line.isMidLine = !bytes.HasSuffix(p, []byte("\n")) && string(p) != eraseLine
	return w.Writer.Write(p)
}
