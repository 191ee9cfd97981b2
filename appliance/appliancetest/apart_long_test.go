//go:build long

package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
)

// Of two houses one goes dark, whichever it is, while somebody uploads at the other. Nobody
// presses a button: within ten seconds the first write is answered, the upload is carried on, and
// people log in, read, write, move, remove and lock as ever. When the other house is back, it has it all.
func TestOneOfTwoHousesGoesDark(t *testing.T) {
	for _, dark := range []int{0, 1} {
		t.Run([]string{"oak", "mill"}[dark], func(t *testing.T) {
			inTwo(t, func(t *testing.T, c *appliancetest.World) {
				left, line := c.Boxes()[1-dark], c.Boxes()[dark].Spot
				for _, name := range []string{"read", "edited", "moved", "removed", "locked"} {
					if a := left.Write("zoe", "/"+name, []byte("before")); a.Kept != 2 {
						t.Errorf("%s: kept in %d houses", name, a.Kept)
					}
				}
				film := random(7, 20<<20)
				s := send(left, "/film.mp4", film, 1<<20)
				time.Sleep(10 * time.Second)
				line.Cut(true)
				begun := time.Now()
				if a := left.Write("zoe", "/first", []byte("alone")); a.Kept != 1 || time.Since(begun) > 10*time.Second {
					t.Errorf("the first write: kept in %d houses after %v", a.Kept, time.Since(begun))
				}
				t.Logf("the first write was answered %v after the other house went dark", time.Since(begun))
				useAlone(t, left)
				s.wait(t, 30*time.Second)
				if s.err != nil || s.answer.Kept != 1 {
					t.Errorf("the upload that was under way: %+v, %v", s.answer, s.err)
				}
				left.Holds("zoe", "/film.mp4", film)

				line.Cut(false)
				c.AwaitComplete(2, 5*time.Minute)
				for _, b := range c.Boxes() {
					b.Holds("zoe", "/film.mp4", film)
					b.Holds("zoe", "/edited", []byte("alone"))
					if got, want := names(t, b), []string{"edited", "film.mp4", "first", "locked", "new", "read"}; !slices.Equal(got, want) {
						t.Errorf("%s shows %q, want %q", b.Name, got, want)
					}
				}
			})
		})
	}
}

// useAlone does once everything that people do, at a house that is alone.
func useAlone(t *testing.T, b *appliancetest.Box) {
	t.Helper()
	b.Holds("zoe", "/read", []byte("before"))
	fs, err := b.Files(t.Context(), "zoe") // logs in
	if err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	for what, do := range map[string]func() (space.Answer, error){
		"edit":   func() (space.Answer, error) { return b.TryWrite(t.Context(), "zoe", "/edited", []byte("alone")) },
		"mkdir":  func() (space.Answer, error) { return fs.Mkdir(t.Context(), "/new", space.WriteOptions{}) },
		"remove": func() (space.Answer, error) { return fs.Remove(t.Context(), "/removed", space.WriteOptions{}) },
		"lock": func() (space.Answer, error) {
			_, a, err := fs.Lock(t.Context(), "/locked", space.LockOptions{For: time.Hour})
			return a, err
		},
	} {
		if a, err := do(); err != nil || a.Kept != 1 {
			t.Errorf("%s: kept in %d houses, %v", what, a.Kept, err)
		}
	}
	if a, err := fs.Move(t.Context(), "/moved", "/new/moved", space.MoveOptions{}); err != nil || a.Kept != 1 {
		t.Errorf("move: kept in %d houses, %v", a.Kept, err)
	}
	if took := time.Since(begun); took > time.Second {
		t.Errorf("all that people do took %v", took)
	}
}

// names lists what zoe has at the top.
func names(t *testing.T, b *appliancetest.Box) (list []string) {
	t.Helper()
	fs, err := b.Files(t.Context(), "zoe")
	if err != nil {
		t.Fatal(err)
	}
	infos, err := fs.List(t.Context(), "/")
	if err != nil {
		t.Fatal(err)
	}
	for _, i := range infos {
		list = append(list, i.Name)
	}
	return list
}
