package cloud

import (
	"context"
	"encoding/binary"
	"strconv"
	"strings"

	"redhen/appliance/space"
	"redhen/raftnode/catalog"
)

// The apps know a file by a positive number. It is a one and the first 56 bits of its node, mixed with its space:
// all top folders have the same node. So it is the same at every house, and stays when the file moves.
const idBits = 56

func (q *request) mix() uint64 { return uint64(q.who.Space)&(1<<idBits-1) | 1<<idBits }

func (q *request) fileID(n catalog.NodeID) string {
	return strconv.FormatUint(binary.BigEndian.Uint64(n[:])>>(64-idBits)^q.mix(), 10)
}

// longID is the number with more of the node behind it, in letters.
func (q *request) longID(n catalog.NodeID) string {
	id := []byte(q.fileID(n))
	for _, b := range n[idBits/8:][:5] {
		id = append(id, 'a'+b>>4, 'a'+b&15)
	}
	return string(id)
}

// byID returns the file of either id.
func (q *request) byID(ctx context.Context, id string) (space.Info, error) {
	n, err := strconv.ParseUint(strings.TrimRight(id, "abcdefghijklmnop"), 10, 64)
	switch n ^= q.mix(); {
	case err != nil || n>>idBits != 0:
		return space.Info{}, space.ErrNotFound
	case n == 0:
		return q.who.Files.Stat(ctx, "/")
	}
	return q.who.Files.Locate(ctx, binary.BigEndian.AppendUint64(nil, n)[8-idBits/8:])
}
