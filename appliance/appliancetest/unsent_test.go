//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// Rule: a box without its journals loses nothing; where all copies have lost the last write, it is named.
func TestWhatWasAnsweredIsThereOrNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{})
		oak, mill := w.Box("oak", "Oak Street", w.Net.Spot()), w.Box("mill", "Mill Lane", w.Net.Spot())
		oak.Found("Henhouse", "ada")
		mill.Join(oak, "bert")
		w.AwaitComplete(2, 5*time.Minute)
		mill.Stop()
		time.Sleep(30 * time.Second)
		restart := func(want status.Code) []status.Fault {
			oak.Start()
			time.Sleep(time.Minute)
			oak.Holds("ada", "/first.txt", []byte("one"))
			r, err := oak.Watch().Report(t.Context())
			if err != nil || !slices.ContainsFunc(r.Faults, func(f status.Fault) bool { return f.Code == want }) {
				t.Fatalf("no %s in %+v, %v", want, r.Faults, err)
			}
			return r.Faults
		}
		oak.Write("ada", "/first.txt", []byte("one"))
		oak.Crash()
		if err := os.RemoveAll(filepath.Join(oak.Dir, statedir.Journals)); err != nil {
			t.Fatal(err)
		}
		restart(status.CodeJournalMended)

		oak.Write("ada", "/last.txt", []byte("will rot"))
		oak.Crash()
		for _, pattern := range []string{statedir.Journals + "/*", "*/*" + statedir.DotJournal} {
			files, _ := filepath.Glob(filepath.Join(oak.Dir, pattern))
			for _, file := range files {
				b, _ := os.ReadFile(file)
				if err := os.WriteFile(file, bytes.ReplaceAll(b, []byte("will rot"), []byte("will not")), 0o600); err != nil {
					t.Fatal(err)
				}
			}
		}
		for _, f := range restart(status.CodeJournalDamaged) {
			if strings.Contains(f.Lost, "Nothing is lost") {
				t.Errorf("%s says: %s", f.Code, f.Lost)
			}
		}
		for _, own := range []bool{true, false} {
			said := status.Unsent(i18n.English(), oak.Node().Damaged(), func(ident.ShardID) bool { return own })
			if !strings.Contains(said, "At least one change") || strings.Contains(said, "last.txt") != own {
				t.Errorf("to the owner (%v): %s", own, said)
			}
		}
		oak.Stop() // before any diary could be written
		oak.Start()
		mill.Start()
		w.Until("the owner is told", 2*time.Minute, func() bool { return strings.Contains(diaryFor(t, mill, "ada"), "last.txt") })
	})
}
