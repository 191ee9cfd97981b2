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

// nodeIDBits is the number of bits of a node ID that go into a file ID.
//
// The apps identify a file by a positive number. That number is the first 56 bits of the file's
// node ID, XORed with the space ID because the root folders of all spaces have the same node ID. A
// file ID is therefore the same at every house, and does not change when the file moves within its
// space.
//
// The bits above these hold 1 for the user's own files. For an album they hold one of the other
// values that fit, so that a lookup by ID has to query only a few albums.
const nodeIDBits = 56

// fileIDMask returns the value that is XORed with node IDs to form the file IDs of this mount.
func (m Mount) fileIDMask() uint64 {
	highBits := uint64(1)
	if m.IsAlbum() {
		highBits = 2 + uint64(m.Space)%126
	}
	return uint64(m.Space)&(1<<nodeIDBits-1) | highBits<<nodeIDBits
}

// FileID returns the numeric file ID of a node in this mount, in decimal.
func (m Mount) FileID(n catalog.NodeID) string {
	return strconv.FormatUint(binary.BigEndian.Uint64(n[:])>>(64-nodeIDBits)^m.fileIDMask(), 10)
}

// LongFileID returns the numeric file ID followed by further bytes of the node ID, encoded as
// letters.
func (m Mount) LongFileID(n catalog.NodeID) string {
	id := []byte(m.FileID(n))
	for _, b := range n[nodeIDBits/8:][:5] {
		id = append(id, 'a'+b>>4, 'a'+b&15)
	}
	return string(id)
}

// parseFileID returns the node ID prefix that a numeric or long file ID denotes in this mount. It
// reports false if the ID cannot belong to this mount.
func (m Mount) parseFileID(id string) (n uint64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimRight(id, "abcdefghijklmnop"), 10, 64)
	n ^= m.fileIDMask()
	return n, err == nil && n>>nodeIDBits == 0
}

// FindByID returns the file in this mount that has the given numeric or long file ID, or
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

// FindByID finds a file by its numeric or long file ID in any mount of the tree.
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
