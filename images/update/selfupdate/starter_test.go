//go:build long

package selfupdate_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/images/layout"
	"redhen/images/update/selfupdate"
	"redhen/images/update/selfupdate/updatetest"
)

// machine has an installed box whose programs are one word each, which says what they do.
type machine struct {
	t         *testing.T
	state     string
	installed uint64
	next      [][]byte // update files, of which a box that does well takes one
	started   []string // the numbers of all that ran
}

// on lets the machine run for some time, and returns how the starter ended.
func (m *machine) on(d time.Duration) error {
	path := filepath.Join(m.state, "installed")
	if err := os.WriteFile(path, updatetest.Stamped(m.t, m.installed, []byte("good")), 0o755); err != nil {
		m.t.Fatal(err)
	}
	ctx, end := context.WithTimeout(m.t.Context(), d)
	defer end()
	return selfupdate.Starter{
		Folder: selfupdate.FolderOf(m.state, m.installed), Installed: path, Patience: layout.Patience,
		Log: slog.New(slog.NewTextHandler(m.t.Output(), nil)), Start: m.start,
	}.Run(ctx)
}

var errCrash = errors.New("crash")

func (m *machine) start(ctx context.Context, path string) error {
	s, err := selfupdate.ReadStamp(path)
	if m.started = append(m.started, fmt.Sprint(s.Number)); err != nil || len(m.started) > 50 {
		m.t.Fatalf("started %v: %v", m.started, err)
	}
	code, _ := os.ReadFile(path)
	does, _, _ := strings.Cut(string(code), "{")
	f := selfupdate.FolderOf(m.state, s.Number)
	switch does {
	case "crashes":
		return errCrash
	case "quits":
		return nil
	case "crashes-later":
		return errors.Join(f.Confirm(), errCrash)
	case "good":
		if err := f.Confirm(); err != nil {
			return err
		}
		if len(m.next) > 0 {
			file := m.next[0]
			m.next = m.next[1:]
			return install(f, file)
		}
	}
	if trial, err := f.OnTrial(); err != nil || trial != (does == "hangs") {
		m.t.Errorf("%s: on trial %t, %v", does, trial, err)
	}
	<-ctx.Done()
	return nil
}

func TestTheBoxComesBackToWhatWorks(t *testing.T) {
	day := func(m *machine) { m.on(24 * time.Hour) }
	for _, c := range []struct {
		name, releases string // from number 2 on
		story          func(*machine)
		started, left  string
	}{
		{"no release", "", day, "1", ""},
		{"one after the other", "good good good", func(m *machine) { day(m); day(m) }, "1 2 3 4 4", "redhen-3 redhen-4"},
		{"the first crashes", "crashes", day, "1 2 2 2 1", ""},
		{"bad ones between", "good quits hangs good", day, "1 2 3 3 3 2 4 2 5", "redhen-2 redhen-5"},
		{"the machine goes off during each try", "hangs", func(m *machine) {
			for range 4 {
				m.on(layout.Patience - time.Second)
			}
		}, "1 2 2 2 1", ""},
		{"what did well is for systemd to start again", "crashes-later", func(m *machine) {
			if err := m.on(time.Hour); !errors.Is(err, errCrash) {
				m.t.Errorf("the starter ended with %v", err)
			}
		}, "1 2", "redhen-2"},
		{"root installs a newer one", "good", func(m *machine) { day(m); m.installed = 7; day(m) }, "1 2 7", ""},
		{"root installs one between", "good good", func(m *machine) { day(m); m.installed = 2; day(m) }, "1 2 3 3", "redhen-2 redhen-3"},
		{"a program rots, and comes again", "good good", func(m *machine) {
			again := m.next[1:]
			day(m)
			rotten := updatetest.Stamped(m.t, 3, []byte("good"))
			rotten[0] ^= 1
			os.WriteFile(filepath.Join(m.state, "programs", "redhen-3"), rotten, 0o755)
			m.next = again
			day(m)
		}, "1 2 3 2 3", "redhen-2 redhen-3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := &machine{state: t.TempDir(), installed: 1}
			for i, does := range strings.Fields(c.releases) {
				number := uint64(i + 2)
				m.next = append(m.next, updatetest.Update(t, number, updatetest.Stamped(t, number, []byte(does))))
			}
			synctest.Test(t, func(t *testing.T) { m.t = t; c.story(m) })
			if started, left := strings.Join(m.started, " "), names(selfupdate.FolderOf(m.state, 0)); started != c.started || left != c.left {
				t.Errorf("started %q and left %q, want %q and %q", started, left, c.started, c.left)
			}
		})
	}
}

func TestProgramsOfAnotherUserAreNotRun(t *testing.T) {
	state := t.TempDir()
	if err := errors.Join(selfupdate.CheckOwner(state), selfupdate.CheckOwner(filepath.Join(state, "fresh"))); err != nil {
		t.Errorf("one's own: %v", err)
	}
	if err := os.Chown(state, 4717, 4717); err != nil {
		t.Fatal("only root gives a folder away:", err)
	}
	if err := selfupdate.CheckOwner(state); !errors.Is(err, selfupdate.ErrOwner) {
		t.Errorf("got %v, want ErrOwner", err)
	}
}
