package watermark

import (
	"maps"
	"slices"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/wire"
)

// maxWatermarkFileSize bounds the file of the other boxes' counts, in bytes.
const maxWatermarkFileSize = 32 << 20

// takeUnsaved returns the counts of some boxes, nil when nothing is to be written.
func (t *Tracker) takeUnsaved(boxes []ident.BoxID) map[ident.BoxID][]Watermark {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.enabled || !t.dirty {
		return nil
	}
	t.dirty = false
	watermarks := map[ident.BoxID][]Watermark{}
	for _, box := range boxes {
		watermarks[box] = slices.Collect(maps.Values(t.peerWatermarks[box]))
	}
	return watermarks
}

// Load reads what is remembered of the others, before any beat. A file that is missing, old or damaged only lets less be noticed.
func (t *Tracker) Load(path string) {
	var saved map[ident.BoxID][]Watermark
	if b, ok := atomicfile.ReadVerified(path, maxWatermarkFileSize); !ok || wire.Unmarshal(b, &saved) != nil {
		return // a count that is too high would say for ever that a friend forgot
	}
	for box, list := range saved {
		for _, c := range list {
			t.storePeerWatermark(box, c.BootID, c)
		}
	}
	t.dirty = false
}

// Save writes the counts of some boxes, if any has changed since the last try.
func (t *Tracker) Save(path string, boxes []ident.BoxID) error {
	watermarks := t.takeUnsaved(boxes)
	if watermarks == nil {
		return nil
	}
	return atomicfile.WriteWithBackup(path, wire.MustMarshal(watermarks))
}
