package watermark

import (
	"maps"
	"slices"

	"redhen/provision/ident"
)

func (r Row) into(rows map[ident.ShardID]Row) {
	if r.Count.Replica == 0 || r.Count.Shard == ident.CircleShard {
		delete(rows, r.Count.Shard)
		return
	}
	r.Bytes = min(max(r.Bytes, 0), maxBytes)
	r.Shared = min(max(r.Shared, 0), r.Bytes)
	rows[r.Count.Shard] = r
}

// maxBytes keeps sums of sizes from running over.
const maxBytes = 1 << 50

// Size is the bytes of a space: files, older versions and what was removed.
type Size struct {
	Bytes  int64
	Shared int64 // of them are in another space of its owner, too
}

// NoteShared takes what a space here shares with others.
func (t *Book) NoteShared(shard ident.ShardID, bytes int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.shared[shard] = bytes; bytes == 0 {
		delete(t.shared, shard)
	}
	if row, ok := t.own[shard]; ok && row.Shared != bytes {
		t.seq++
		row.Shared, row.seq = bytes, t.seq
		t.own[shard] = row
		t.changed()
	}
}

// Sizes returns the sizes of the spaces that this box or those others hold, each by the box that is furthest; nil below level 2.
func (t *Book) Sizes(others []ident.BoxID) map[ident.ShardID]Size {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.on {
		return nil
	}
	best := map[ident.ShardID]Row{}
	for _, row := range t.own {
		row.into(best)
	}
	for _, box := range others {
		if p := t.peers[box]; p != nil {
			p.improve(best)
		}
	}
	sizes := make(map[ident.ShardID]Size, len(best))
	for shard, row := range best {
		sizes[shard] = Size{row.Bytes, row.Shared}
	}
	return sizes
}

// improve takes the friend's rows where they are further, or as far and know of more that is shared.
func (p *friend) improve(best map[ident.ShardID]Row) {
	for shard, row := range p.rows {
		if old, ok := best[shard]; !ok || !old.Count.At.Reaches(row.Count.At) || old.Count.At == row.Count.At && old.Shared < row.Shared {
			best[shard] = row
		}
	}
}

// Room is what a plan cannot read in the settings of a box.
type Room struct {
	// Disk is the bytes that its chunks have and may have, zero when not known; Reserved of them are its keeper's alone.
	Disk     int64 `cbor:"1,keyasint,omitempty"`
	Reserved int64 `cbor:"2,keyasint,omitempty"`
	// Holds is the figure of BoxSettings.Given that the box keeps to, confirmed or not.
	Holds int64 `cbor:"3,keyasint,omitempty"`
	// Loose is the bytes of others that no space names yet, told while that figure leaves no room.
	Loose int64 `cbor:"4,keyasint,omitempty"`
	// Full are those who have filled a room of their own there, sorted.
	Full []ident.AccountID `cbor:"5,keyasint,omitempty"`
}

// near reports whether it is no news. A disk that other programs use is never the same twice.
func (r Room) near(o Room) bool {
	return max(r.Disk-o.Disk, o.Disk-r.Disk) <= o.Disk/64 && r.Holds == o.Holds && r.Loose == o.Loose && slices.Equal(r.Full, o.Full)
}

// NoteRoom takes the room of this box.
func (t *Book) NoteRoom(r Room) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !r.near(t.room) {
		t.seq++
		t.room, t.roomSeq = r, t.seq
		t.changed()
	}
}

// Rooms returns the room of this box and of those that have told; nil below level 2.
func (t *Book) Rooms(self ident.BoxID) map[ident.BoxID]Room {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.on {
		return nil
	}
	rooms := maps.Clone(t.rooms)
	rooms[self] = t.room
	return rooms
}
