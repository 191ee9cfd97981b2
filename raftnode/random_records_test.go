package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/raftnodetest"
)

// Once a random story has risen to level 2, a visitor of a site writes each record twice, at any two boxes, and the
// second time without having seen the first: the same bytes, as a browser that tries another house, or a change of mind.

// twice is what the visitor was told of one record.
type twice struct {
	name     string
	answered []keptWrite // in their order
	// ordered says that one log has decided both, one after the other.
	ordered bool
}

// visit goes on until people go home.
func (w *world) visit(rng *rand.Rand) {
	for n := 0; ; n++ {
		select {
		case <-w.stop:
			return
		case <-time.After(time.Duration(rng.IntN(5000)) * time.Millisecond):
		}
		if w.risen() {
			texts := []string{"yes", []string{"yes", "no"}[rng.IntN(2)]}
			w.records = append(w.records, w.writeTwice(fmt.Sprintf("record-%d.json", n), []*raftnodetest.Box{w.oneOf(rng), w.oneOf(rng)}, texts))
		}
	}
}

func (w *world) writeTwice(name string, at []*raftnodetest.Box, texts []string) twice {
	ctx, end := context.WithTimeout(w.ctx, 20*time.Second)
	defer end()
	r, before := twice{name: name}, w.sideOf(at[0])
	for i, b := range at {
		life := b.Life()
		op, err := b.PutOp(ctx, w.space, name, []byte(texts[i]))
		n, down := b.Running()
		if err != nil || down != nil {
			continue
		}
		op.Record, op.Node, op.Base = true, catalog.Root, catalog.WriteID{}
		out, kept, err := n.Space(w.space).Write(ctx, b.Account, op, 0)
		if err != nil || b.Life() != life || life%2 == 0 {
			continue // nobody was told anything
		}
		if out.Status != catalog.Done {
			w.Errorf("record %s at %s: %v", name, b.Name, out.Status)
		}
		r.answered = append(r.answered, keptWrite{box: b.Name, life: life, kept: kept, text: texts[i]})
		time.Sleep(time.Second)
	}
	after := w.sideOf(at[0])
	r.ordered = len(r.answered) == 2 && min(r.answered[0].kept, r.answered[1].kept) > 1 && !before.split && !after.split && before.fork == after.fork
	return r
}

// recordsHold guards that each record is there once, with all that was answered among its versions, and that the later change counts.
func (w *world) recordsHold() {
	s := w.standing()[0].Node.Space(w.space)
	for _, r := range w.records {
		if found, _, err := s.Search(w.ctx, strings.TrimSuffix(r.name, ".json")+" kept", 10); err != nil || len(found) > 0 {
			w.Errorf("beside record %s: %v, %v", r.name, found, err)
		}
		versions, err := s.Versions(w.ctx, r.name)
		if err != nil && !errors.Is(err, catalog.ErrNotFound) {
			w.Errorf("versions of record %s: %v", r.name, err)
		}
		var texts []string
		for _, v := range versions {
			texts = append(texts, string(v.Content.Inline))
		}
		for _, k := range r.answered {
			if !slices.Contains(texts, k.text) && !w.excused(k) {
				w.Errorf("record %s has %q, and not %q, which %s kept in %d houses", r.name, texts, k.text, k.box, k.kept)
			}
		}
		if r.ordered && len(texts) > 0 && texts[0] != r.answered[1].text {
			w.Errorf("record %s has %q; the later change was %q", r.name, texts, r.answered[1].text)
		}
	}
}
