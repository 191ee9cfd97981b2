package photos

import (
	"context"
	"encoding/binary"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/files/space"
)

// Pass gives a file the print that one of another space has here, if their bytes are the same: what is
// put into an album is seen at once, and its other holders get the print from this box.
func (l *Library) Pass(ctx context.Context, from *space.FS, src string, to *space.FS, dst string) {
	theirs, done := l.use(from)
	defer done()
	giver, err := jobOf(ctx, theirs, from, src)
	if err != nil {
		return // without a print of another it gets its own
	}
	e, known := giver.shelf().Get(giver.Key)
	jpeg := l.kept(giver)
	if !known || jpeg == nil {
		return
	}
	ours, done := l.use(to)
	defer done()
	taker, err := jobOf(ctx, ours, to, dst)
	if err != nil {
		return
	}
	content, info, err := to.Content(ctx, dst)
	if err == nil && thumbstore.KeyOf(info.Version) == taker.Key && binary.BigEndian.Uint64(content.Sum[:]) == e.Content {
		l.keepPrint(taker, e, jpeg)
	}
}
