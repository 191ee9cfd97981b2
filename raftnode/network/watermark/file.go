package watermark

import (
	"maps"
	"slices"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/wire"
)

// maxWatermarkFileSize is the maximum size in bytes of the file that stores the commit positions
// (watermarks) that the other boxes have reported.
const maxWatermarkFileSize = 32 << 20

// takeUnsavedWatermarks returns the commit positions (watermarks) that the given boxes have
// reported, and clears hasUnsavedWatermarks. It returns nil if nothing needs to be saved.
func (t *Tracker) takeUnsavedWatermarks(boxes []ident.BoxID) map[ident.BoxID][]Watermark {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.isFormatLevel2 || !t.hasUnsavedWatermarks {
		return nil
	}
	t.hasUnsavedWatermarks = false
	watermarks := map[ident.BoxID][]Watermark{}
	for _, box := range boxes {
		watermarks[box] = slices.Collect(maps.Values(t.peerWatermarks[box]))
	}
	return watermarks
}

// Load reads the commit positions (watermarks) that the other boxes reported and that
// [Tracker.Save] stored. It must be called before the first heartbeat. This box sends the positions
// back to a box that restarts, so that the box can detect that its disk has lost committed entries.
// A missing, outdated or corrupt file only means that such a loss may go undetected.
func (t *Tracker) Load(path string) {
	var saved map[ident.BoxID][]Watermark
	if b, ok := atomicfile.ReadVerified(path, maxWatermarkFileSize); !ok || wire.Unmarshal(b, &saved) != nil {
		return // ignore a corrupt file: a position that is too high would make a peer appear to have lost entries forever
	}
	for box, list := range saved {
		for _, c := range list {
			t.storePeerWatermark(box, c.BootID, c)
		}
	}
	t.hasUnsavedWatermarks = false
}

// Save writes the commit positions (watermarks) that the given boxes have reported to path, if any
// position has changed since the last call.
func (t *Tracker) Save(path string, boxes []ident.BoxID) error {
	watermarks := t.takeUnsavedWatermarks(boxes)
	if watermarks == nil {
		return nil
	}
	return atomicfile.OverwriteWithBackup(path, wire.MustMarshal(watermarks))
}
