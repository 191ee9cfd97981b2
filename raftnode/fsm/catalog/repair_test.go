//go:build !race || long

package catalog

import (
	"math/rand/v2"
	"slices"
	"testing"

	"redhen/provision/testtier"
	"redhen/raftnode/fsm/visibility"
	"redhen/raftnode/storage/kv"
)

var repairWriteID = WriteID{Box: "box-r", Incarnation: 7}

func TestRepair_RebuildsFromRemainingRows(t *testing.T) {
	name := func(e Entry) []byte { return nameKey(e.Dir, e.Name) }
	for what, tc := range map[string]func(d, f, g Entry) (lose [][]byte, path, bytes string, lost []string){
		"a name": func(d, f, g Entry) ([][]byte, string, string, []string) {
			return [][]byte{name(f), name(d), metaKey()}, "d/f", "one", nil
		},
		"a node": func(d, f, g Entry) ([][]byte, string, string, []string) {
			return [][]byte{locationKey(f.Node), locationKey(d.Node)}, "d/f", "one", nil
		},
		"both": func(d, f, g Entry) ([][]byte, string, string, []string) {
			return [][]byte{name(f), locationKey(f.Node)}, LostAndFoundDirName + "/" + f.Node.String()[:8], "one", nil
		},
		"a directory": func(d, f, g Entry) ([][]byte, string, string, []string) {
			return [][]byte{name(d), locationKey(d.Node)}, LostAndFoundDirName + "/" + d.Node.String()[:8] + "/f", "one", nil
		},
		"contents": func(d, f, g Entry) ([][]byte, string, string, []string) {
			return [][]byte{contentKey(f.Node), contentKey(g.Node)}, "g", "older", []string{"d/f", "g"}
		},
	} {
		t.Run(what, func(t *testing.T) {
			s := newLevel2Space(t)
			s.mkdir("d")
			s.put("d/f", "one")
			s.put("g", "older")
			s.put("g", "newer")
			lose, path, bytes, want := tc(s.stat("d"), s.stat("d/f"), s.stat("g"))
			for _, key := range lose {
				s.state.Delete(key)
			}
			if got := Repair(s.state, repairWriteID, testStartTime); !slices.Equal(got, want) {
				t.Errorf("lost %q, want %q", got, want)
			}
			checkInvariants(t, s.view())
			if got := s.stat(path).Content; !got.Equal(*inlineContent(bytes)) || s.view().FormatLevel() != 2 {
				t.Errorf("%s has %+v, at level %d", path, got, s.view().FormatLevel())
			}
		})
	}
}

func TestRepair_KeepsRestrictionsOfLostEntries(t *testing.T) {
	s := newScansSpace(t, 6, switchOffScans)
	for _, name := range []string{"hidden", "reuploaded", "tagged", "nameless"} {
		s.put(name, "x")
	}
	s.setProp("hidden", visibility.Prop, "hidden")
	s.setProp("nameless", visibility.Prop, "hidden")
	s.setProp("reuploaded", visibility.ReuploadedProp, "1")
	s.setProp("tagged", "tag", "red")
	nameless := s.stat("nameless").Node
	for _, path := range []string{"hidden", "reuploaded", "tagged", "nameless", "a/scans", "a"} {
		e := s.stat(path)
		s.state.Delete(nameKey(e.Dir, e.Name))
	}
	s.state.Delete(locationKey(nameless))
	Repair(s.state, repairWriteID, s.now)
	checkInvariants(t, s.view())
	found := LostAndFoundDirName + "/" + nameless.String()[:8]
	for path, want := range map[string]bool{"hidden": true, "reuploaded": true, found: true, "tagged": false} {
		if got := s.stat(path).IsWithheld(); got != want {
			t.Errorf("%s: withheld is %t, want %t", path, got, want)
		}
	}
	if !s.isSwitchedOff("a/scans") || s.isSwitchedOff("a") {
		t.Error("the wrong directories are left out of Photos")
	}
}

// Whichever rows are missing or outdated, the tables are consistent after Repair and stay
// consistent under further writes.
func TestRepair_HandlesMissingAndOutdatedRows(t *testing.T) {
	testtier.LongOnly(t)
	for seed := range uint64(60) {
		log, rnd := randomHistory(t, seed, 150, int64(seed%3)*millisPerDay/2), rand.New(rand.NewPCG(seed, 3))
		state := kv.NewLayer(kv.EmptyReader{})
		play := func(from, to int) kv.Reader {
			for i, w := range log[from:to] {
				w.LeaderTime = w.Time
				if _, err := Apply(state, uint64(from+i+1), w.ForLevel(1+seed%2), nil); err != nil {
					t.Fatal(err)
				}
			}
			return state.WithBase(kv.EmptyReader{})
		}
		old, now := play(0, 60), play(60, 110)
		for k := range now.Scan(nil, nil) {
			if rnd.IntN(5) == 0 {
				state.Delete(k)
			}
		}
		for k, v := range old.Scan(nil, nil) {
			if rnd.IntN(5) == 0 {
				state.Put(k, v)
			}
		}
		Repair(state, repairWriteID, testStartTime)
		checkInvariants(t, View{state})
		checkInvariants(t, View{play(110, 150)})
	}
}
