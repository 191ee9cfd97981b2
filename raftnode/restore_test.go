package raftnode_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// spoilBoth changes so many bytes of a text in the space's state and in its second copy.
func (r *rotting) spoilBoth(text []byte, n int) {
	r.Helper()
	r.spoil(r.state(r.space), text, n)
	r.spoil(r.state(r.space)+statedir.DotSecond, text, n)
}

// block keeps a file from being made, as a full disk does.
func (r *rotting) block(path string) (free func()) {
	r.must(os.MkdirAll(filepath.Join(path+statedir.DotNew, "in the way"), 0o700))
	return func() { r.must(os.RemoveAll(path + statedir.DotNew)) }
}

func TestTheNameOfTheStateDirectoryIsNoPattern(t *testing.T) {
	cfg := cutSoon
	cfg.Dir = filepath.Join(t.TempDir(), "disk [2]")
	inRotting(t, cfg, 1, func(r *rotting) {
		r.cutForGood()
		want := r.hashes()
		r.a.Stop()
		r.spoil(r.state(r.space), note(3), 1)
		r.must(errors.Join(os.Remove(r.state(r.space)+statedir.DotSecond), r.a.Start()))
		r.wantWhole(want)
	})
}

// The power goes when the state is set aside. Only that file knows how much the log has forgotten.
func TestARestoreThatBeginsAgainKnowsWhereTheStateWas(t *testing.T) {
	inRotting(t, cutSoon, 1, func(r *rotting) {
		r.a.Stop()
		putBack, err := r.a.CopyCard()
		r.must(errors.Join(err, r.a.Start()))
		r.work(2)
		r.a.Stop()
		path := r.state(r.space)
		r.spoil(path, note(3), 1)
		newest := r.read(path)
		r.must(errors.Join(putBack(), os.Remove(path), os.WriteFile(statedir.AsideName(path, time.Now()), newest, 0o600), r.a.Start()))
		r.wantServed()
	})
}

func TestHealingGoesOnWhenTheDiskTakesFilesAgain(t *testing.T) {
	for _, blocked := range []string{"", statedir.DotReset} {
		t.Run("state"+blocked, func(t *testing.T) {
			inRotting(t, cutSoon, 2, func(r *rotting) {
				r.cutForGood()
				free := r.block(r.state(r.space) + blocked)
				r.spoilBoth(note(3), 5)
				r.scrub()
				time.Sleep(10 * time.Second)
				free()
				r.friendsCome()
				r.wantWhole(r.hashes())
			})
		})
	}
}

func TestOtherShardsGoOnWhileOneIsRestored(t *testing.T) {
	cfg := cutSoon
	cfg.Logger = slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Value.String() == "state file damaged" {
			time.Sleep(time.Minute) // a large state on a slow card
		}
		return a
	}}))
	inRotting(t, cfg, 1, func(r *rotting) {
		r.spoil(r.state(r.space), note(3), 5)
		go r.a.Get(r.ctx, r.space, "n3")
		time.Sleep(time.Second)
		soon, end := context.WithTimeout(r.ctx, 5*time.Second)
		defer end()
		_, err := r.a.Node.Command(soon, circlestate.Command{Diary: &circlestate.Entry{What: "worked"}})
		time.Sleep(time.Minute)
		r.must(err)
		r.wantWhole(r.hashes())
	})
}

func TestHousesThatAllHaveLossesPoolWhatIsLeft(t *testing.T) {
	for name, tc := range map[string]struct {
		atB  func(b *rotting)
		lost []string
	}{
		"another record":  {atB: func(b *rotting) { b.spoilBoth(note(4), 5) }},
		"the same record": {func(b *rotting) { b.spoilBoth(note(3), 5); b.spoilBoth(note(4), 5) }, []string{"n3"}},
		"the log":         {atB: func(b *rotting) { b.must(b.a.LoseLog()) }},
	} {
		t.Run(name, func(t *testing.T) {
			inRotting(t, cutSoon, 2, func(r *rotting) {
				r.must(r.c.Rise(r.ctx, 2))
				r.cutForGood()
				b := *r
				b.a = r.c.Box("b")
				r.a.Stop()
				b.a.Stop()
				r.spoilBoth(note(3), 5)
				tc.atB(&b)
				r.must(errors.Join(r.a.Start(), b.a.Start()))
				r.putNote()
				for _, name := range tc.lost {
					delete(r.files, name)
				}
				r.friendsCome()
				r.wantServed()
				var named []string
				for _, d := range append(r.a.Node.Damaged(), b.a.Node.Damaged()...) {
					named = append(named, d.Lost...)
				}
				if !slices.Equal(named, tc.lost) {
					r.Errorf("named as lost: %q, want %q", named, tc.lost)
				}
			})
		})
	}
}
