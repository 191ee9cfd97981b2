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

// The apps know a file by a positive number. It is the first 56 bits of its node, mixed with its space: all top folders
// have the same node. So it is the same at every house, and stays when the file moves within its space. Above stands
// a one for the person's own files; for an album one of the other numbers that fit, so that few need to be asked.
const nodeIDBits = 56

func (m Mount) fileIDMask() uint64 {
	highBits := uint64(1)
	if m.IsAlbum() {
		highBits = 2 + uint64(m.Space)%126
	}
	return uint64(m.Space)&(1<<nodeIDBits-1) | highBits<<nodeIDBits
}

// FileID returns the number of a node of the space.
func (m Mount) FileID(n catalog.NodeID) string {
	return strconv.FormatUint(binary.BigEndian.Uint64(n[:])>>(64-nodeIDBits)^m.fileIDMask(), 10)
}

// LongFileID is the number with more of the node behind it, in letters.
func (m Mount) LongFileID(n catalog.NodeID) string {
	id := []byte(m.FileID(n))
	for _, b := range n[nodeIDBits/8:][:5] {
		id = append(id, 'a'+b>>4, 'a'+b&15)
	}
	return string(id)
}

// parseFileID returns the beginning of the node that either id would name in this space.
func (m Mount) parseFileID(id string) (n uint64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimRight(id, "abcdefghijklmnop"), 10, 64)
	n ^= m.fileIDMask()
	return n, err == nil && n>>nodeIDBits == 0
}

// FindByID returns the file of the space that has either id, space.ErrNotFound when none has.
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

// FindByID finds a file in any space of the tree.
func (t *Tree) FindByID(ctx context.Context, id string) (*space.FS, space.Info, error) {
	if _, ok := t.Personal.parseFileID(id); ok {
		info, err := t.Personal.FindByID(ctx, id)
		return t.Personal.Files, info, err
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
