package raftnode

import (
	"fmt"
	"sync/atomic"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// maxWatchedContents limits the memory of an [uploadTally] to about 2 MB.
const maxWatchedContents = 50_000

// uploadTally sums up the contents that were written to a replica since it was opened. If the size of
// the space has grown by exactly that sum, no content has left it. A count of disk usage that uploads
// cannot affect therefore need not read all files again. It is safe for concurrent use.
type uploadTally struct {
	bytes atomic.Int64
	// watched holds the contents whose upload does affect a count. While it is nil, all do.
	watched atomic.Pointer[map[manifest.Fingerprint]bool]
	// notableWrites counts the uploads of watched contents, and the permanent deletions.
	notableWrites atomic.Int64
}

// record must be called once for each committed write, before its effect is visible.
func (t *uploadTally) record(op catalog.Op) {
	if op.IsPurge() {
		t.notableWrites.Add(1)
	}
	if op.Content == nil {
		return
	}
	t.bytes.Add(op.Content.Size)
	if watched := t.watched.Load(); watched == nil || (*watched)[op.Content.Fingerprint()] {
		t.notableWrites.Add(1)
	}
}

// watch replaces the watched contents. Nobody may modify the map afterwards.
func (t *uploadTally) watch(contents map[manifest.Fingerprint]bool) {
	if len(contents) > maxWatchedContents {
		t.watched.Store(nil)
		return
	}
	t.watched.Store(&contents)
}

// versionApartFromUploads returns a text that changes whenever the replica loses a content, or gains one
// other than by the upload of a content that is not watched.
func (r *replica) versionApartFromUploads() string {
	used, _ := r.usedBytes() // a replica that is being repaired has no size
	return fmt.Sprint(r.Shard, used-r.uploads.bytes.Load(), r.uploads.notableWrites.Load(), ";")
}
