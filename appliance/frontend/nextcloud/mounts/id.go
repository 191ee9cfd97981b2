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
const idBits = 56

func (m Mount) mix() uint64 {
	above := uint64(1)
	if m.IsAlbum() {
		above = 2 + uint64(m.Space)%126
	}
	return uint64(m.Space)&(1<<idBits-1) | above<<idBits
}

// ID returns the number of a node of the space.
func (m Mount) ID(n catalog.NodeID) string {
	return strconv.FormatUint(binary.BigEndian.Uint64(n[:])>>(64-idBits)^m.mix(), 10)
}

// LongID is the number with more of the node behind it, in letters.
func (m Mount) LongID(n catalog.NodeID) string {
	id := []byte(m.ID(n))
	for _, b := range n[idBits/8:][:5] {
		id = append(id, 'a'+b>>4, 'a'+b&15)
	}
	return string(id)
}

// node returns the beginning of the node that either id would name in this space.
func (m Mount) node(id string) (n uint64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimRight(id, "abcdefghijklmnop"), 10, 64)
	n ^= m.mix()
	return n, err == nil && n>>idBits == 0
}

// ByID returns the file of the space that has either id, space.ErrNotFound when none has.
func (m Mount) ByID(ctx context.Context, id string) (space.Info, error) {
	switch n, ok := m.node(id); {
	case !ok:
		return space.Info{}, space.ErrNotFound
	case n == 0:
		return m.Files.Stat(ctx, "/")
	default:
		return m.Files.Locate(ctx, binary.BigEndian.AppendUint64(nil, n)[8-idBits/8:])
	}
}

// ByID finds a file in any space of the tree.
func (t *Tree) ByID(ctx context.Context, id string) (*space.FS, space.Info, error) {
	if _, ok := t.Own.node(id); ok {
		info, err := t.Own.ByID(ctx, id)
		return t.Own.Files, info, err
	}
	albums, err := t.albums()
	why := space.ErrNotFound
	for _, m := range albums {
		info, err := m.ByID(ctx, id)
		if err == nil {
			return m.Files, info, nil
		}
		if !errors.Is(err, space.ErrNotFound) {
			why = err
		}
	}
	if err != nil {
		why = err
	}
	return nil, space.Info{}, why
}
