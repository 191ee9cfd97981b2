package device

import (
	"context"
	"slices"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/manifest"
)

const (
	// MaxDeletedPhotos is how many of a user's latest deleted photos and videos are recognised.
	MaxDeletedPhotos = 10_000
	trashPageSize    = 100
	trashScanTimeout = 10 * time.Second
	// slowScanPause is how long uploads do not wait for deleted folders after reading them has failed.
	slowScanPause = 10 * time.Minute
)

// contentHash is the start of a content's fingerprint. MaxDeletedPhotos of them fit into one value
// of the vault. A false match has a probability of 4e-11 for each upload, and destroys nothing.
type contentHash [6]byte

func hashOf(f manifest.Fingerprint) contentHash { return contentHash(f.Sum[:]) }

func deletedName(id ident.AccountID) string { return vault.AccountValueName(id, "deleted-photos") }

func decodeHashes(raw []byte) (list []contentHash) {
	const size = len(contentHash{})
	for ; len(raw) >= size; raw = raw[size:] {
		list = append(list, contentHash(raw))
	}
	return list
}

// appendHashes appends the hashes that list lacks, and drops the oldest beyond MaxDeletedPhotos.
func appendHashes(list, more []contentHash) []contentHash {
	if len(more) == 0 {
		return list
	}
	seen := map[contentHash]bool{}
	all := slices.DeleteFunc(slices.Concat(list, more), func(h contentHash) bool {
		isRepeated := seen[h]
		seen[h] = true
		return isRepeated
	})
	return all[max(0, len(all)-MaxDeletedPhotos):]
}

// trashScan says how far this box has read a user's trash.
type trashScan struct {
	mu       sync.Mutex
	newest   int64            // the time of the latest deletion that was read
	nodes    []catalog.NodeID // the items that were deleted at that time
	failedAt time.Time        // when deleted folders last could not be read
	// rewound holds the contents that a rewind has removed, and that nobody has deleted since. A box
	// with older software may have recorded them as deleted.
	rewound map[contentHash]bool
}

// wasDeleted reports whether the user has deleted a photo with the given content. A removal by a
// rewind is no deletion.
func (t *Tracker) wasDeleted(ctx context.Context, id ident.AccountID, own ident.ShardID, c manifest.Content) bool {
	t.scanTrash(ctx, id, own, scanForUpload)
	hash := hashOf(c.Fingerprint())
	if c.Size == 0 || !slices.Contains(t.deletedHashes(id), hash) {
		return false
	}
	scan := t.trashScanOf(id)
	scan.mu.Lock()
	defer scan.mu.Unlock()
	return !scan.rewound[hash]
}

func (t *Tracker) trashScanOf(id ident.AccountID) (scan *trashScan) {
	t.withUser(id, func(u *user) { scan = &u.trashScan })
	return scan
}

func (t *Tracker) deletedHashes(id ident.AccountID) []contentHash {
	var unsaved []contentHash
	t.withUser(id, func(u *user) { unsaved = u.unsavedDeleted })
	raw, _ := t.read(deletedName(id)) // on error, only the recent deletions are known
	return append(decodeHashes(raw), unsaved...)
}

// RememberTrash remembers the photos in the trash of a personal space, before it is emptied.
func (t *Tracker) RememberTrash(ctx context.Context, sp circlestate.Space) {
	if acc, err := t.account(sp.OwnerID); err == nil && acc.PersonalSpace == sp.ID {
		t.scanTrash(ctx, acc.ID, sp.ID, scanNew)
	}
}

func (t *Tracker) scanAllTrash(ctx context.Context) {
	for _, acc := range t.accounts() {
		t.scanTrash(ctx, acc.ID, acc.PersonalSpace, scanAll)
	}
}

// scanMode says how much of the trash a scan reads.
type scanMode int

const (
	scanNew       scanMode = iota // what was deleted since the last scan
	scanForUpload                 // like scanNew, but observes slowScanPause
	scanAll                       // also finds deletions that a house has delivered late
)

// scanTrash remembers the photos that were deleted.
func (t *Tracker) scanTrash(ctx context.Context, id ident.AccountID, own ident.ShardID, mode scanMode) {
	scan := t.trashScanOf(id)
	scan.mu.Lock()
	defer scan.mu.Unlock()
	if mode == scanAll {
		scan.newest, scan.nodes = 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, trashScanTimeout)
	defer cancel()
	sp := t.cfg.OpenSpace(own)
	items, err := scan.listNew(ctx, sp)
	contents, nodes := deletedContents(sp, items)
	if slices.ContainsFunc(items, func(item catalog.TrashEntry) bool { return item.IsRewound }) {
		scan.readRewound(ctx, sp)
	}
	if len(nodes) > 0 && mode == scanForUpload && t.cfg.Now().Sub(scan.failedAt) < slowScanPause {
		items = nil // the next scan reads them again
	} else if len(nodes) > 0 && err == nil {
		var others []manifest.Fingerprint
		if others, _, err = sp.EstimatePurge(ctx, nodes); err != nil { // this reads the whole catalog
			scan.failedAt = t.cfg.Now()
		}
		contents = append(others, contents...)
	}
	if err != nil {
		t.cfg.Logger.Debug("cannot read the trash for deleted photos", "err", err)
		items = nil
	}
	var hashes []contentHash
	for _, f := range contents[max(0, len(contents)-MaxDeletedPhotos):] {
		hashes = append(hashes, hashOf(f))
		delete(scan.rewound, hashOf(f))
	}
	for _, item := range slices.Backward(items) {
		if item.RemovedAt != scan.newest {
			scan.newest, scan.nodes = item.RemovedAt, nil
		}
		scan.nodes = append(scan.nodes, item.Entry.Node)
	}
	if len(hashes) == 0 {
		return
	}
	if known := appendHashes(nil, t.deletedHashes(id)); !slices.Equal(known, appendHashes(known, hashes)) {
		t.add(id, accountRecord{}, hashes...)
	}
}

// readRewound adds to s.rewound the contents that rewinds have removed.
func (s *trashScan) readRewound(ctx context.Context, sp Space) {
	files, _ := sp.RewoundFiles(ctx) // on error, only the records of older software stay uncorrected
	if s.rewound == nil {
		s.rewound = map[contentHash]bool{}
	}
	for _, f := range files {
		if f.IsRemoved && photometa.IsPhotoOrVideo(f.Path) && len(s.rewound) < MaxDeletedPhotos {
			s.rewound[hashOf(f.Content)] = true
		}
	}
}

// listNew returns the items of the trash that the scan has not seen, newest first.
func (s *trashScan) listNew(ctx context.Context, sp Space) (items []catalog.TrashEntry, _ error) {
	for cursor := ""; len(items) < MaxDeletedPhotos; {
		page, err := sp.ListTrash(ctx, cursor, trashPageSize)
		for _, item := range page {
			if cursor = item.Cursor; item.RemovedAt < s.newest {
				return items, nil
			} else if item.RemovedAt > s.newest || !slices.Contains(s.nodes, item.Entry.Node) {
				items = append(items, item)
			}
		}
		if err != nil || len(page) < trashPageSize {
			return items, err
		}
	}
	return items, nil
}

// deletedContents returns the contents of the deleted photos and videos among items. If this box
// has no replica, it returns their nodes instead. A rejected upload, and what a
// rewind has removed, are in the trash too, but nobody has deleted them.
func deletedContents(sp Space, items []catalog.TrashEntry) (contents []manifest.Fingerprint, nodes []catalog.NodeID) {
	for _, item := range slices.Backward(items) {
		e := item.Entry
		if item.RejectedStatus != 0 || item.IsRewound || !e.IsDir && !photometa.IsPhotoOrVideo(e.Name) {
			continue
		}
		if found, ok := localContents(sp, e); ok {
			contents = append(contents, found...)
		} else {
			nodes = append(nodes, e.Node)
		}
	}
	return contents, nodes
}

// localContents returns the contents of a deleted file or folder, or false if this box has no replica.
func localContents(sp Space, e catalog.Entry) ([]manifest.Fingerprint, bool) {
	if e.IsDir {
		return sp.TrashedFolderContents(e.Node)
	}
	c, ok := sp.TrashedContent(e.Node)
	return []manifest.Fingerprint{c.Fingerprint()}, ok
}

func (t *Tracker) saveDeleted(ctx context.Context, id ident.AccountID, hashes []contentHash) error {
	if len(hashes) == 0 {
		return nil
	}
	return t.cfg.Vault.Update(ctx, deletedName(id), func(old []byte) (raw []byte, _ error) {
		for _, h := range appendHashes(decodeHashes(old), hashes) {
			raw = append(raw, h[:]...)
		}
		return raw, nil
	})
}
