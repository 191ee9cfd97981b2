package importer

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/files/space"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

// compare finds what the source has twice and what is here already, and gives the rest places.
// Only files whose size another has, too, are read for that.
func (l *look) compare(ctx context.Context) error {
	l.pair()
	bySize := map[int64][]*item{}
	for _, it := range l.items {
		bySize[it.Size] = append(bySize[it.Size], it)
	}
	held, names := map[int64][]Held{}, newPlaces()
	err := l.Store.Held(ctx, func(h Held) {
		if names.take(h.Path); bySize[h.Size] != nil && !l.isSource(h.Path) {
			held[h.Size] = append(held[h.Size], h)
		}
	})
	if err != nil {
		return err
	}
	for _, it := range l.items { // in the order of the source, which disks like
		if len(bySize[it.Size]) > 1 || held[it.Size] != nil {
			if err := l.drop(it, l.reading(it, func(r *sourcefs.Reader) error { return it.hash(ctx, r) })); err != nil {
				return err
			}
			l.Seen++
			l.Tell(l.Tally)
		}
	}
	l.merge()
	if err := l.findHere(ctx, held); err != nil {
		return err
	}
	l.place(names)
	return nil
}

var inMonth = regexp.MustCompile(`(?i)^` + Top + `/\d{4}/\d\d/[^/]*$`)

// isSource reports whether a file of the store is one that is to be brought, and not yet in order.
func (c Config) isSource(p string) bool {
	return c.Own && !inMonth.MatchString(p) && slices.ContainsFunc(c.Names, func(name string) bool {
		dir, err := space.Clean(name)
		return err == nil && space.Within(p, dir)
	})
}

func (it *item) hash(ctx context.Context, r *sourcefs.Reader) error {
	c, err := manifest.Build(ctx, r.Whole(), func(_ context.Context, b []byte) (chunk.Hash, error) { return chunk.Sum(b), nil })
	it.print = c.Print()
	return err
}

// merge keeps one of all items with the same bytes, with what is known of any.
func (l *look) merge() {
	l.sweep()
	kept := map[manifest.Print]*item{}
	for _, it := range l.items {
		if it.print.Size == 0 {
			continue
		}
		other := kept[it.print]
		if other == nil {
			kept[it.print] = it
			continue
		}
		if better(it, other) {
			it, other = other, it
		}
		other.absorb(it)
		kept[it.print] = other
		l.Twice++
	}
	l.sweep()
}

// better reports whether a is rather kept than b: it has its film, or the plainer name.
func better(a, b *item) bool {
	return cmp.Or(len(b.mates)-len(a.mates), len(a.name)-len(b.name), strings.Compare(a.Path, b.Path)) < 0
}

func (it *item) absorb(twin *item) {
	twin.state = dropped
	if it.when.IsZero() || twin.said && !it.said && !twin.note.Guessed {
		it.when, it.said = twin.when, !twin.when.IsZero()
	}
	it.note.Favourite = it.note.Favourite || twin.note.Favourite
	it.note.Caption, it.note.Lost = cmp.Or(it.note.Caption, twin.note.Caption), it.note.Lost && twin.note.Lost
	albums := slices.Concat(it.note.Albums, twin.note.Albums)
	slices.Sort(albums)
	it.note.Albums = slices.Compact(albums)
}

// findHere marks the items whose bytes the store has.
func (l *look) findHere(ctx context.Context, held map[int64][]Held) error {
	there := map[manifest.Print]Held{}
	for _, list := range held {
		for _, h := range list {
			sum, err := l.Store.Fingerprint(ctx, h.Path)
			if err != nil {
				return err
			}
			if sum.Size > 0 && there[sum].From != l.Tally.ID {
				there[sum] = h
			}
		}
	}
	for _, it := range l.items {
		if h, ok := there[it.print]; ok {
			if it.at, it.state = h.Path, here; h.From == l.Tally.ID {
				it.state = came
			}
			it.held, it.gains = &h, len(h.lacks(it.addition())) > 0
		}
	}
	return nil
}
