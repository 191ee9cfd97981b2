package appliance

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/provision/statedir"
)

// Rule: the word to begin anew is followed now, also when it crosses a start that works. It never waits for a later day.
func TestAnewWhileTheBoxIsTriedAgain(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var calls atomic.Int32
	s := serveBox(t, dir, func(c *Config) {
		c.Socket = func(dir string) (net.Listener, error) {
			switch calls.Add(1) { // the second is the stand-in's
			case 1:
				return nil, errors.New("not yet")
			case 3:
				if err := api.NewClient(dir).Anew(t.Context()); err != nil {
					t.Error(err)
				}
			}
			return api.Listen(dir)
		}
	})
	s.awaitFree(t)
	if keys, _ := filepath.Glob(filepath.Join(dir, statedir.Former+"*", statedir.Key)); len(keys) != 1 {
		t.Errorf("set aside: %q", keys)
	}
}

// Rule: a box without its key is erased by its own note alone.
func TestANoteErasesNoOtherBox(t *testing.T) {
	t.Parallel()
	dir, id := usedDisk(t)
	remove(t, dir, statedir.Key, statedir.SpareKey)
	for i, note := range [][]byte{nil, anewNote("another"), anewNote(id)} {
		must(t, os.WriteFile(filepath.Join(dir, statedir.Anew), note, 0o600))
		must(t, finishAnew(dir, slog.New(slog.DiscardHandler)))
		if _, err := os.Stat(filepath.Join(dir, statedir.Chunks)); (err != nil) != (i == 2) {
			t.Errorf("its files after %q: %v", note, err)
		}
	}
}

func TestAFileIsNoOrderToSetAside(t *testing.T) {
	dir := t.TempDir()
	must(t, errors.Join(os.WriteFile(filepath.Join(dir, gathering), nil, 0o600), os.Mkdir(filepath.Join(dir, statedir.Chunks), 0o700)))
	must(t, finishAside(dir, slog.New(slog.DiscardHandler)))
}

func TestTheNameOfAFolderIsNoPattern(t *testing.T) {
	top := t.TempDir()
	dir := filepath.Join(top, "box[1]")
	own, other := filepath.Join(dir, statedir.Chunks), filepath.Join(top, "box1", statedir.Chunks)
	must(t, errors.Join(os.MkdirAll(own, 0o700), os.MkdirAll(other, 0o700), os.WriteFile(filepath.Join(dir, statedir.Anew), []byte(anewText), 0o600)))
	must(t, finishAnew(dir, slog.New(slog.DiscardHandler)))
	if left, _ := filepath.Glob(top + "/*/" + statedir.Chunks); len(left) != 1 || left[0] != other {
		t.Errorf("left: %q, want %s", left, other)
	}
}

// Rule: redhen reset is offered just where it reaches the box.
func TestAnewIsOfferedWhereItArrives(t *testing.T) {
	t.Parallel()
	for _, name := range []string{statedir.Lock, statedir.Socket} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			must(t, errors.Join(os.MkdirAll(filepath.Join(dir, name, "x"), 0o700), os.WriteFile(filepath.Join(dir, statedir.Chunks), nil, 0o600)))
			offered := func() bool {
				_, err := api.NewClient(dir).Status(t.Context())
				return strings.Contains(err.Error(), "redhen reset")
			}
			s := serveBox(t, dir)
			if why := (<-s).Stuck; why.AnewHelps() || offered() || !strings.Contains(why.Detail, "/"+name) {
				t.Fatalf("it is offered, or the cause is not named: %+v", why)
			}
			must(t, os.Rename(filepath.Join(dir, name), filepath.Join(t.TempDir(), name)))
			awaits(t, "it is offered", offered)
			must(t, api.NewClient(dir).Anew(t.Context()))
			s.awaitFree(t)
		})
	}
}
