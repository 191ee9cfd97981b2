package status

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode"
)

// Past is what a box remembers of how spaces are kept: when each house had everything last.
// It lets a box that was restarted, or is cut off, say what it knew. The zero value knows
// nothing. It is never changed: see after.
type Past struct {
	copies map[copyKey]pastCopy
	unsent map[unsentKey]int           // acknowledged writes that only one box has; not stored
	unled  map[ident.ShardID]int64     // since when no leader answers, in milliseconds; not stored
	stuck  map[ident.ShardID]stuckness // not stored
	growth map[ident.BoxID]growth      // not stored
}

// copyKey names one copy of a space: a number is never given twice, so a house with a new
// disk begins at nothing.
type copyKey struct {
	Shard   ident.ShardID
	Replica ident.ReplicaID
}

type pastCopy struct {
	House ident.HouseID
	Had   int64 // when it had everything last, in milliseconds
	Still bool  // it had when somebody could tell last
	// goal is the leader's applied index when the copy was last seen to trail it. It is not stored.
	goal uint64
}

// unsentKey names the writes that one box accepted for one space.
type unsentKey struct {
	shard ident.ShardID
	box   ident.BoxID
}

// stuckness is a space of which every house in reach lacks something, while nothing moves.
type stuckness struct {
	since          int64
	applied, bytes uint64
	all            bool // are in reach
}

// lost reports whether what they lack will not come.
func (s stuckness) lost(now time.Time) bool { return s.all && now.Sub(milli(s.since)) >= stuckFor }

// growth is how a box is being filled: what it had when that was seen first.
type growth struct{ since, bytes int64 }

// stuckFor is how long nothing may move before what every house lacks is lost: a box asks all
// others for it every few seconds.
const stuckFor = 10 * time.Minute

// missingAfter is when it is first told: the slowest line has brought a chunk by then.
const missingAfter = 90 * time.Second

// after is the past once f was seen. It is pure, and the same for facts seen twice.
func (p Past) after(f Facts, t *tally) Past {
	next := Past{map[copyKey]pastCopy{}, p.unsentAfter(f, t), map[ident.ShardID]int64{}, map[ident.ShardID]stuckness{}, map[ident.BoxID]growth{}}
	old := map[ident.ShardID][]copyKey{}
	for k := range p.copies {
		old[k.Shard] = append(old[k.Shard], k)
	}
	for _, sp := range f.Circle.Spaces {
		for _, k := range old[sp.ID] {
			next.copies[k] = p.copies[k]
		}
		lead, known := t.leader(sp.ID)
		if known {
			next.see(f, t, lead)
		} else {
			next.carryOn(f, sp.ID)
			next.unled[sp.ID] = cmp.Or(p.unled[sp.ID], f.Now.UnixMilli())
		}
		s, ok := stuckNow(f, t, lead)
		if !known {
			s, ok = stuckUnled(f, t, sp.ID)
		}
		if ok {
			if was, ok := p.stuck[sp.ID]; ok && was.applied == s.applied && was.bytes == s.bytes && was.all == s.all {
				s.since = was.since
			}
			next.stuck[sp.ID] = s
		}
	}
	for _, st := range f.Boxes {
		next.growth[st.Box] = growth{f.Now.UnixMilli(), st.Bytes}
		if was, ok := p.growth[st.Box]; ok && was.bytes <= st.Bytes && owesAny(st) {
			next.growth[st.Box] = was
		}
	}
	return next
}

// see notes what the box that leads a space knows of its copies.
func (p Past) see(f Facts, t *tally, lead raftnode.ShardStatus) {
	whole, members := map[ident.HouseID]bool{}, map[ident.ReplicaID]bool{}
	for _, m := range lead.Members {
		house, ok := t.houseOf[m.Box]
		members[m.Replica] = ok
		key := copyKey{lead.Shard, m.Replica}
		switch was, had := p.copies[key]; {
		case ok && m.Alive && m.Complete():
			whole[house] = true
			p.copies[key] = pastCopy{House: house, Had: f.Now.UnixMilli(), Still: true}
		case had && m.Alive && was.keepsUp(m, lead.Applied):
			p.copies[key] = pastCopy{House: house, Had: f.Now.UnixMilli(), Still: true, goal: lead.Applied}
		case had && m.Alive && m.Known && f.Now.Sub(milli(was.Had)).Abs() >= countsFor:
			was.Still = false
			p.copies[key] = was
		}
	}
	if len(whole) < 2 {
		return
	}
	for k := range p.copies { // what was in other houses before is no matter any more
		if k.Shard == lead.Shard && !members[k.Replica] {
			delete(p.copies, k)
		}
	}
}

// keepsUp reports whether a copy lacks only entries that are in flight: it has all bytes, and all
// entries that the leader had at the previous look. Under steady writes no look finds it complete.
func (c pastCopy) keepsUp(m raftnode.MemberStatus, applied uint64) bool {
	return c.Still && m.Known && !m.Owes && applied >= c.goal+m.Behind
}

// unsentAfter counts the writes that each box acknowledged alone. A box that does not answer is
// assumed to have what it reported last.
func (p Past) unsentAfter(f Facts, t *tally) map[unsentKey]int {
	next := map[unsentKey]int{}
	for key, n := range p.unsent {
		_, member := t.boxes[key.box]
		if _, answers := t.answers[key.box]; member && !answers {
			next[key] = n
		}
	}
	for _, st := range f.Boxes {
		for _, sh := range st.Shards {
			if sh.Journaled > 0 {
				next[unsentKey{sh.Shard, st.Box}] = sh.Journaled
			}
		}
	}
	return next
}

// carryOn notes, while nobody leads a space, which copies in reach are still as they were.
func (p Past) carryOn(f Facts, shard ident.ShardID) {
	for _, st := range f.Boxes {
		for _, sh := range st.Shards {
			key := copyKey{shard, sh.Replica}
			if was, ok := p.copies[key]; ok && sh.Shard == shard && was.Still && !sh.Owes && sh.Failed == "" {
				was.Had = f.Now.UnixMilli()
				p.copies[key] = was
			}
		}
	}
}

// stuckNow tells of a space of which every house in reach lacks bytes, one that has room among them.
func stuckNow(f Facts, t *tally, lead raftnode.ShardStatus) (s stuckness, ok bool) {
	s = stuckness{since: f.Now.UnixMilli(), applied: lead.Applied, all: len(t.awayHouses()) == 0}
	for _, m := range lead.Members {
		if !m.Alive {
			s.all = false
			continue
		}
		if !m.Known || m.Behind > 0 || !m.Owes {
			return s, false
		}
		ok = ok || !t.stalled(m.Box, lead.Shard)
		s.bytes += uint64(t.answers[m.Box].Bytes)
	}
	return s, ok
}

// wantsRoom reports whether a box lacks something, or has what others lack.
func wantsRoom(st raftnode.Status) bool {
	return slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool { return sh.Owes || sh.Journaled > 0 })
}

func owesAny(st raftnode.Status) bool {
	for _, sh := range st.Shards {
		if sh.Owes {
			return true
		}
	}
	return false
}

// stored is the file of a Past.
type stored struct {
	Copies []storedCopy            `cbor:"1,keyasint"`
	Fresh  map[ident.ShardID]int64 `cbor:"2,keyasint,omitempty"` // written by earlier releases, and ignored
}

type storedCopy struct {
	Shard   ident.ShardID   `cbor:"1,keyasint"`
	Replica ident.ReplicaID `cbor:"2,keyasint"`
	House   ident.HouseID   `cbor:"3,keyasint"`
	Had     int64           `cbor:"4,keyasint"`
	Still   bool            `cbor:"5,keyasint,omitempty"`
}

const maxPast = 8 << 20 // bytes: some 100,000 copies

// readPast reads what write wrote; without a file nothing is known.
func readPast(path string) (p Past, err error) {
	b, err := atomicfile.Kept(path, maxPast)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	var s stored
	if err == nil {
		err = wire.Unmarshal(b, &s)
	}
	if err != nil {
		return p, fmt.Errorf("how copies were: %w", err)
	}
	p.copies = map[copyKey]pastCopy{}
	for _, c := range s.Copies {
		p.copies[copyKey{c.Shard, c.Replica}] = pastCopy{House: c.House, Had: c.Had, Still: c.Still}
	}
	return p, nil
}

func (p Past) write(path string) error {
	var s stored
	for k, c := range p.copies {
		s.Copies = append(s.Copies, storedCopy{k.Shard, k.Replica, c.House, c.Had, c.Still})
	}
	if err := atomicfile.Keep(path, wire.MustMarshal(s)); err != nil {
		return fmt.Errorf("how copies were: %w", err)
	}
	return nil
}

// news reports whether a copy is whole here for the first time, or is forgotten.
func (p Past) news(old Past) bool {
	return !maps.EqualFunc(p.copies, old.copies, func(pastCopy, pastCopy) bool { return true })
}
