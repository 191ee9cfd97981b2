package mounts

import (
	"context"
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
)

// nodeIDBits is the number of bits of a file's node ID (its internal ID within a space) that go
// into the numeric file ID by which the Nextcloud apps identify it.
//
// A file ID is a positive number. Its low 56 bits are the first 56 bits of the node ID, XORed with
// the space ID because the root folders of all spaces have the same node ID. A file ID is therefore
// the same at every house, and does not change when the file moves within its space.
//
// The higher bits hold 1 for the user's own files. For an album they hold a value from 2 to 127
// that is derived from its space ID, so that a lookup by file ID has to query only the few albums
// with that value.
const nodeIDBits = 56

// fileIDMask returns the value that is XORed with the internal node IDs of this space to form the
// numeric file IDs that the Nextcloud apps see.
func (m Mount) fileIDMask() uint64 {
	highBits := uint64(1)
	if m.IsAlbum() {
		highBits = 2 + uint64(m.SpaceID)%126
	}
	return uint64(m.SpaceID)&(1<<nodeIDBits-1) | highBits<<nodeIDBits
}

// FileID returns, in decimal, the numeric ID by which the Nextcloud apps identify the file or
// folder n of this space.
func (m Mount) FileID(n catalog.NodeID) string {
	return strconv.FormatUint(binary.BigEndian.Uint64(n[:])>>(64-nodeIDBits)^m.fileIDMask(), 10)
}

// LongFileID returns the oc:id value of the file or folder n. It is the result of FileID followed
// by five more bytes of n, encoded as letters.
func (m Mount) LongFileID(n catalog.NodeID) string {
	id := []byte(m.FileID(n))
	for _, b := range n[nodeIDBits/8:][:5] {
		id = append(id, 'a'+b>>4, 'a'+b&15)
	}
	return string(id)
}

// parseFileID parses an ID that FileID or LongFileID returned, and returns the leading bits of the
// node ID that it encodes. It reports false if the ID cannot belong to this mount's space.
func (m Mount) parseFileID(id string) (n uint64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimRight(id, "abcdefghijklmnop"), 10, 64)
	n ^= m.fileIDMask()
	return n, err == nil && n>>nodeIDBits == 0
}

// FindByID returns the file in this mount for which FileID or LongFileID returned id, or
// [space.ErrNotFound] if there is none.
func (m Mount) FindByID(ctx context.Context, id string) (space.Info, error) {
	switch n, ok := m.parseFileID(id); {
	case !ok:
		return space.Info{}, space.ErrNotFound
	case n == 0:
		return m.Files.Stat(ctx, "/")
	default:
		return m.Files.Locate(ctx, binary.BigEndian.AppendUint64(nil, n)[8-nodeIDBits/8:])
	}
}

// FindByID searches the user's own space and albums for the file for which Mount.FileID or
// Mount.LongFileID returned id.
func (t *Tree) FindByID(ctx context.Context, id string) (*space.FS, space.Info, error) {
	if _, ok := t.PersonalMount.parseFileID(id); ok {
		info, err := t.PersonalMount.FindByID(ctx, id)
		return t.PersonalMount.Files, info, err
	}
	albums, err := t.loadAlbums()
	lastErr := space.ErrNotFound
	for _, m := range albums {
		info, err := m.FindByID(ctx, id)
		if err == nil {
			return m.Files, info, nil
		}
		if !errors.Is(err, space.ErrNotFound) {
			lastErr = err
		}
	}
	if err != nil {
		lastErr = err
	}
	return nil, space.Info{}, lastErr
}
