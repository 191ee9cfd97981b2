package photolib

import (
	"context"
	"encoding/binary"
	"errors"

	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// FindContents returns the files of a space's photos that have one of the given contents, including
// archived and hidden ones. It searches the timeline that is in memory and never builds one, so it can
// miss a photo. Each result is checked against the file.
func (l *Library) FindContents(ctx context.Context, fs *space.FS, contents []manifest.Fingerprint) (map[manifest.Fingerprint][]space.Info, error) {
	c, done := l.acquireSpace(fs)
	defer done()
	latest := c.latestTimeline.Load()
	if latest == nil {
		return nil, nil
	}
	hashes := map[uint64]bool{}
	for _, content := range contents {
		hashes[binary.BigEndian.Uint64(content.Sum[:])] = true
	}
	found := map[manifest.Fingerprint][]space.Info{}
	for _, path := range latest.PathsWithContent(hashes) {
		content, info, err := fs.StatWithFingerprint(ctx, path)
		if errors.Is(err, space.ErrNotFound) {
			continue
		} else if err != nil {
			return nil, err
		}
		if !info.IsReuploaded() { // the user may have deleted the photo since the timeline was built
			found[content] = append(found[content], info)
		}
	}
	return found, nil
}
