package watermark

import (
	"maps"
	"slices"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/wire"
)

// maxCountsFile bounds the file of the other boxes' counts, in bytes.
const maxCountsFile = 32 << 20

// takeUnsaved returns the counts of some boxes, nil when nothing is to be written.
func (t *Book) takeUnsaved(boxes []ident.BoxID) map[ident.BoxID][]Count {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.on || !t.unsaved {
		return nil
	}
	t.unsaved = false
	counts := map[ident.BoxID][]Count{}
	for _, box := range boxes {
		counts[box] = slices.Collect(maps.Values(t.counts[box]))
	}
	return counts
}

// Load reads what is remembered of the others, before any beat. A file that is missing, old or damaged only lets less be noticed.
func (t *Book) Load(path string) {
	var saved map[ident.BoxID][]Count
	if b, ok := atomicfile.Checked(path, maxCountsFile); !ok || wire.Unmarshal(b, &saved) != nil {
		return // a count that is too high would say for ever that a friend forgot
	}
	for box, list := range saved {
		for _, c := range list {
			t.keep(box, c.Boot, c)
		}
	}
	t.unsaved = false
}

// Save writes the counts of some boxes, if any has changed since the last try.
func (t *Book) Save(path string, boxes []ident.BoxID) error {
	counts := t.takeUnsaved(boxes)
	if counts == nil {
		return nil
	}
	return atomicfile.Keep(path, wire.MustMarshal(counts))
}
