//go:build long

package raftnode

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/entry"
)

// names lists the root as readers here see it.
func names(t *testing.T, s *Space, rep *replica) (list []string) {
	t.Helper()
	r, err := s.answerHere(rep, readCall{Kind: readList})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range r.Entries {
		list = append(list, e.Name)
	}
	return list
}

// TestReadersSeeWhatWaits guards that the layer that is kept between reads shows what
// one made anew would: whatever is written, settled, applied or taken back between them.
func TestReadersSeeWhatWaits(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	s, rep := waitingSpace(t, 3)
	index := uint64(1)
	for i := range 400 {
		switch rng.IntN(5) {
		case 0, 1:
			addWaiting(t, s, 1000+i)
		case 2: // a write of this box is committed, and the state has it
			if len(s.out.Writes()) == 0 {
				continue
			}
			p := s.out.Writes()[rng.IntN(len(s.out.Writes()))]
			index++
			applyWrite(t, rep, index, p.Write)
			s.settled(t.Context(), p, entry.Result{Write: catalog.Outcome{Index: index}})
		case 3: // one of another box
			index++
			other := catalog.WriteID{Box: "12D3KooWGcSoRSqvDuog8MQxL7L2dixeEPWGkQ7v3L9N5iS5CrRF", Inc: 1, Seq: uint64(i + 1)}
			applyWrite(t, rep, index, catalog.Write{ID: other, Time: 1, Floor: other.Seq, Op: catalog.Op{
				Kind: catalog.Mkdir, Dir: catalog.Root, Name: fmt.Sprintf("other %d", i), ModTime: 1}})
		case 4: // one that is kept nowhere yet is not shown
			if _, err := s.accept("", catalog.Op{Kind: catalog.Mkdir, Dir: catalog.Root, Name: fmt.Sprintf("quiet %d", i), ModTime: 1}, false); err != nil {
				t.Fatal(err)
			}
		}
		var want []string
		var kept []catalog.Write
		for _, p := range s.out.Writes() {
			if len(kept) < s.out.Status().Journaled { // those come first
				kept = append(kept, p.Write)
			}
		}
		err := viewWith(rep, kept, func(v catalog.View) error {
			r, err := look(v, readCall{Kind: readList}, catalog.Clock{})
			for _, e := range r.Entries {
				want = append(want, e.Name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if diff := cmp.Diff(want, names(t, s, rep)); diff != "" {
				t.Fatalf("step %d: %s", i, diff)
			}
		}
	}
}
