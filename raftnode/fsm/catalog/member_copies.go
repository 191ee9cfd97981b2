package catalog

import (
	"encoding/hex"
	"encoding/json"

	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// AlbumCopy describes a file of an album that names a file of another space as its original.
type AlbumCopy struct {
	Original NodeID
	Content  manifest.Fingerprint
}

// NewAlbumCopy describes a file with the given properties and content. It returns false if the file
// names no original.
func NewAlbumCopy(props map[string][]byte, content manifest.Content) (AlbumCopy, bool) {
	var named struct {
		Node string `json:"node"`
	}
	if json.Unmarshal(props[originalProp], &named) != nil {
		return AlbumCopy{}, false
	}
	node, err := hex.DecodeString(named.Node)
	if err != nil || len(node) != len(NodeID{}) {
		return AlbumCopy{}, false
	}
	return AlbumCopy{NodeID(node), content.Fingerprint()}, true
}

// CopiesByChargedUser returns the copies in an album that count towards each member's
// [View.BytesByMember]. Identical copies of one original appear once.
func (v View) CopiesByChargedUser() map[ident.AccountID]map[AlbumCopy]bool {
	copies := map[ident.AccountID]map[AlbumCopy]bool{}
	for dir := range v.nonEmptyDirs() {
		for e := range v.dirEntries(dir) {
			if e.DeadProps[originalProp] == nil {
				continue
			}
			c, ok := NewAlbumCopy(e.DeadProps, v.contentOf(e))
			if !ok {
				continue
			}
			user := addedPhotoOf(e.DeadProps).chargedUser(e.Author, e.Size)
			if copies[user] == nil {
				copies[user] = map[AlbumCopy]bool{}
			}
			copies[user][c] = true
		}
	}
	return copies
}

// SizeOfOriginal returns the size of a copy's original. It is zero unless this space has the original
// outside the trash, and with the content of the copy.
func (v View) SizeOfOriginal(c AlbumCopy) int64 {
	file, exists := v.EntryByNodeID(c.Original)
	if !exists || file.Content.Fingerprint() != c.Content {
		return 0
	}
	return file.Size
}
