//go:build !race || long

package main

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestActivityLine_GivesWayToOutputAndPrompts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var screen strings.Builder
		line := startActivityLine(&screen)
		out := activityWriter{&screen, line}
		expectAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			line.mu.Lock() // the line holds this lock while it writes to the screen
			defer line.mu.Unlock()
			if screen.String() != want {
				t.Errorf("the screen got %q, want %q", screen.String(), want)
			}
			screen.Reset()
		}
		expectAfter(time.Second, "")
		expectAfter(time.Second, "\rWorking: 2s …\x1b[K")
		io.WriteString(out, "Continue? ")
		expectAfter(time.Minute, eraseLine+"Continue? ")
		line.noteLineEnd()
		io.Copy(io.Discard, line.count(strings.NewReader(strings.Repeat("x", 5000))))
		expectAfter(2*time.Second, "\rWorking: 1m4s, 5.0 kB transferred …\x1b[K")
		line.stop()
		expectAfter(time.Minute, eraseLine)
	})
}
