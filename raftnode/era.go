package raftnode

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"

	"redhen/provision/ident"
	"redhen/provision/onefile"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/directory"
	"redhen/raftnode/disk"
	"redhen/raftnode/entry"
	"redhen/raftnode/kv"
	"redhen/raftnode/member"
)

// A shard that lost most of its voters for good begins a new era: one replica that is
// left becomes the only voter, under a new number, with all that stands in its log.
// What was committed is there if the replica is the most advanced of those left; what
// was not may be there, too, and counts from now on.
//
// Old and new era never mix: a replica of the old one is addressed by a number that
// nobody in the new one has, and the other way round.

// eraNote says durably that a replica is about to begin an era, so that a power cut
// in the middle does not end it there.
type eraNote struct {
	Old     ident.ReplicaID `cbor:"1,keyasint"`
	New     ident.ReplicaID `cbor:"2,keyasint"`
	Era     uint64          `cbor:"3,keyasint"`
	Command []byte          `cbor:"4,keyasint,omitempty"` // directory.Command that the era begins with, in the circle shard
}

// maxEraNote bounds the file in bytes.
const maxEraNote = directory.MaxCommand + 1<<10

// readEraNote returns the note that stands for a shard, nil when none does or it cannot be read.
func (n *Node) readEraNote(shard ident.ShardID) *eraNote {
	var note eraNote
	b, err := onefile.Kept(n.folder.ShardPath(shard, statedir.DotEra), maxEraNote)
	if err == nil {
		err = wire.Unmarshal(b, &note)
	}
	if err == nil {
		return &note
	}
	if !errors.Is(err, fs.ErrNotExist) {
		n.log.Warn("note of an era unreadable", "shard", shard, "err", err) // see unnotedEra
	}
	return nil
}

// newNumberAfter draws a number for the replica with which an era begins. Two sides
// that know nothing of each other and both begin one must not draw the same.
func newNumberAfter(next ident.ReplicaID) ident.ReplicaID {
	return next + ident.ReplicaID(rand.Uint64N(1<<40))
}

// beginEra has the replica of a group begin an era; on the loop. Then is called on it.
// Where a step goes wrong the box stops, and the next start goes on by the note.
func (n *Node) beginEra(g *group, note eraNote, then func(error)) {
	if err := onefile.Keep(n.folder.ShardPath(g.shard, statedir.DotEra), wire.MustMarshal(note)); err != nil {
		then(fmt.Errorf("note of an era: %w", err))
		return
	}
	n.log.Info("era begins", "shard", g.shard, "era", note.Era, "replica", note.New)
	n.endReplica(g.rep, exit{as: note.New, steps: func() error { return n.carryOver(g.rep.Replica, note) }, fatal: true, then: then})
}

// resumeEra goes on with what a power cut ended, before the replica is opened. It
// returns the number that the replica now has.
func (n *Node) resumeEra(shard ident.ShardID, id ident.ReplicaID) (_ ident.ReplicaID, err error) {
	note := n.readEraNote(shard)
	if note == nil || note.Old != id { // all that was left to do was to remove the note
		return id, onefile.Drop(n.folder.ShardPath(shard, statedir.DotEra))
	}
	r := n.folder.Replica(shard, id)
	err = r.Load()
	if errors.Is(err, kv.ErrDamaged) { // without a state none begins; openReplica sees to it, and the box starts
		return id, onefile.Drop(n.folder.ShardPath(shard, statedir.DotEra))
	}
	if err != nil {
		return 0, err
	}
	return note.New, n.carryOver(r, *note)
}

// carryOver makes the state of a replica that of the era, and moves it to its new
// number. It can be done again after any part of it, and after the whole.
func (n *Node) carryOver(r *disk.Replica, note eraNote) error {
	return disk.InOrder(n.eraSteps(r, note))
}

func (n *Node) eraSteps(r *disk.Replica, note eraNote) (steps []func() error) {
	switch {
	case r.Members().Era < note.Era:
		// mutant: takeover without the log's tail
		steps = append(steps, r.ApplyTail)
		steps = append(steps, func() error { return enterEra(n.folder, r, note) }, r.State.Flush)
		steps = append(steps, r.Renumber(note.New, 0)...)
	case r.LogGoesOn(): // the log is that of the era already, and has what was answered in it: only names are missing
		steps = append(steps, r.State.Close)
		steps = append(steps, r.Rename(note.New)...)
	default:
		steps = r.Renumber(note.New, 0)
	}
	return append(steps, func() error { return onefile.Drop(n.folder.ShardPath(r.Shard, statedir.DotEra)) })
}

// enterEra applies the first entry of an era, which stands in no log: the state
// begins with it.
func enterEra(f *disk.Folder, r *disk.Replica, note eraNote) error {
	hs, _, err := r.Log.InitialState()
	if err != nil {
		return err
	}
	index, term := r.State.Applied()
	mem := member.Only(note.New, f.Box, note.Era)
	// No term of one side is one of another that began an era from the same log.
	next := 1 + uint64(note.New)%(1<<24)
	return r.Overrule(entry.Position{Index: index + 1, Term: max(term, hs.GetTerm()) + next}, mem, func(tx kv.Writer) error {
		if note.Command == nil {
			return nil
		}
		c, err := directory.DecodeCommand(note.Command)
		if err != nil {
			return err
		}
		out, err := f.Applier.Directory.Apply(tx, index+1, c)
		if err == nil && out.Code != directory.Done {
			err = fmt.Errorf("takeover refused: %s", out.Code)
		}
		return err
	})
}
