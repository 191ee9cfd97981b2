package photos

import (
	"context"
	"encoding/binary"

	"redhen/appliance/feature/photos/thumbstore"
	"redhen/appliance/files/space"
)

// CopyThumbnail gives a file the print that one of another space has here, if their bytes are the same: what is
// put into an album is seen at once, and its other holders get the print from this box.
func (l *Library) CopyThumbnail(ctx context.Context, from *space.FS, src string, to *space.FS, dst string) {
	srcState, done := l.acquireSpace(from)
	defer done()
	srcFile, err := currentVersion(ctx, srcState, from, src)
	if err != nil {
		return // without a print of another it gets its own
	}
	e, known := srcFile.thumbStore().Get(srcFile.Key)
	jpeg := l.cachedThumbnail(srcFile)
	if !known || jpeg == nil {
		return
	}
	dstState, done := l.acquireSpace(to)
	defer done()
	dstFile, err := currentVersion(ctx, dstState, to, dst)
	if err != nil {
		return
	}
	content, info, err := to.StatWithFingerprint(ctx, dst)
	if err == nil && thumbstore.KeyForVersion(info.Version) == dstFile.Key && binary.BigEndian.Uint64(content.Sum[:]) == e.ContentHash {
		l.storeThumbnail(dstFile, e, jpeg)
	}
}
