//go:build long

package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
)

// TestPartition_OneOfTwoHousesKeepsServing disconnects each of two houses in turn while a user
// uploads to the other. Without any manual step, the remaining house must acknowledge a write
// within ten seconds and finish the upload. Users must be able to log in, read, write, move, remove
// and lock as usual. The disconnected house must receive all changes when it returns.
func TestPartition_OneOfTwoHousesKeepsServing(t *testing.T) {
	for _, offlineIndex := range []int{0, 1} {
		t.Run([]string{"oak", "mill"}[offlineIndex], func(t *testing.T) {
			withTwoHouses(t, func(t *testing.T, c *appliancetest.Env) {
				survivor, offlineMachine := c.Boxes()[1-offlineIndex], c.Boxes()[offlineIndex].Machine
				for _, name := range []string{"read", "edited", "moved", "removed", "locked"} {
					if a := survivor.MustWrite("zoe", "/"+name, []byte("before")); a.DurableCopyCount != 2 {
						t.Errorf("%s: kept in %d houses", name, a.DurableCopyCount)
					}
				}
				video := appliancetest.RandomBytes(7, 20<<20)
				s := startUpload(survivor, "/film.mp4", video, 1<<20)
				time.Sleep(10 * time.Second)
				offlineMachine.SetUnplugged(true)
				start := time.Now()
				if a := survivor.MustWrite("zoe", "/first", []byte("alone")); a.DurableCopyCount != 1 || time.Since(start) > 10*time.Second {
					t.Errorf("the first write: kept in %d houses after %v", a.DurableCopyCount, time.Since(start))
				}
				t.Logf("the first write was answered %v after the other house went dark", time.Since(start))
				exerciseWhilePartitioned(t, survivor)
				s.wait(t, 30*time.Second)
				if s.err != nil || s.result.DurableCopyCount != 1 {
					t.Errorf("the upload that was under way: %+v, %v", s.result, s.err)
				}
				survivor.MustHaveFile("zoe", "/film.mp4", video)

				offlineMachine.SetUnplugged(false)
				c.WaitForReplication(2, 5*time.Minute)
				for _, b := range c.Boxes() {
					b.MustHaveFile("zoe", "/film.mp4", video)
					b.MustHaveFile("zoe", "/edited", []byte("alone"))
					if got, want := listRootNames(t, b), []string{"edited", "film.mp4", "first", "locked", "new", "read"}; !slices.Equal(got, want) {
						t.Errorf("%s shows %q, want %q", b.Name, got, want)
					}
				}
			})
		})
	}
}

// exerciseWhilePartitioned performs each kind of file operation once on a box that is partitioned
// from the other house.
func exerciseWhilePartitioned(t *testing.T, b *appliancetest.Box) {
	t.Helper()
	b.MustHaveFile("zoe", "/read", []byte("before"))
	fs, err := b.OpenUserSpace(t.Context(), "zoe") // also logs in
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	for what, do := range map[string]func() (space.WriteResult, error){
		"edit":   func() (space.WriteResult, error) { return b.TryWrite(t.Context(), "zoe", "/edited", []byte("alone")) },
		"mkdir":  func() (space.WriteResult, error) { return fs.Mkdir(t.Context(), "/new", space.WriteOptions{}) },
		"remove": func() (space.WriteResult, error) { return fs.Remove(t.Context(), "/removed", space.WriteOptions{}) },
		"lock": func() (space.WriteResult, error) {
			_, a, err := fs.Lock(t.Context(), "/locked", space.LockOptions{Timeout: time.Hour})
			return a, err
		},
	} {
		if a, err := do(); err != nil || a.DurableCopyCount != 1 {
			t.Errorf("%s: kept in %d houses, %v", what, a.DurableCopyCount, err)
		}
	}
	if a, err := fs.Move(t.Context(), "/moved", "/new/moved", space.MoveOptions{}); err != nil || a.DurableCopyCount != 1 {
		t.Errorf("move: kept in %d houses, %v", a.DurableCopyCount, err)
	}
	if took := time.Since(start); took > time.Second {
		t.Errorf("all that people do took %v", took)
	}
}

// listRootNames returns the names in the root folder of zoe's space.
func listRootNames(t *testing.T, b *appliancetest.Box) (list []string) {
	t.Helper()
	fs, err := b.OpenUserSpace(t.Context(), "zoe")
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
