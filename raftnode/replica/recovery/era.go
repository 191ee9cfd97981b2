package recovery

import (
	crand "crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/replica/replicadir"
	"redhen/raftnode/storage/kv"
)

// A shard that lost most of its voters for good begins a new era: one replica that is
// left becomes the only voter, under a new number, with all that stands in its log.
// What was committed is there if the replica is the most advanced of those left; what
// was not may be there, too, and counts from now on.
//
// Old and new era never mix: a replica of the old one is addressed by a number that
// nobody in the new one has, and the other way round.

// Era says durably that a replica is about to begin an era, so that a power cut
// in the middle does not end it there.
type Era struct {
	Old     ident.ReplicaID `cbor:"1,keyasint"`
	New     ident.ReplicaID `cbor:"2,keyasint"`
	Era     uint64          `cbor:"3,keyasint"`
	Command []byte          `cbor:"4,keyasint,omitempty"` // directory.Command that the era begins with, in the circle shard
	Refound []byte          `cbor:"5,keyasint,omitempty"` // in its place: the roster.Change by which the box begins a circle of its own
}

// maxEraNote bounds the file in bytes.
const maxEraNote = circlestate.MaxCommand + 1<<10

// NoteEra comes before EraSteps.
func (b Box) NoteEra(shard ident.ShardID, note Era) error {
	return atomicfile.Keep(b.ShardPath(shard, statedir.DotEra), wire.MustMarshal(note))
}

// EraSteps make the state of a replica that of the era, and move it to its new number.
func (b Box) EraSteps(r *replicadir.Replica, note Era) (steps []func() error) {
	switch {
	case r.Members().Era < note.Era:
		// mutant: takeover without the log's tail
		steps = append(steps, r.ApplyTail)
		steps = append(steps, func() error { return b.enterEra(r, note) }, r.State.Flush)
		steps = append(steps, r.Renumber(note.New, 0)...)
	case r.LogGoesOn(): // the log is that of the era already, and has what was answered in it: only names are missing
		steps = append(steps, r.State.Close)
		steps = append(steps, r.Rename(note.New)...)
	default:
		steps = r.Renumber(note.New, 0)
	}
	return append(steps, func() error { return atomicfile.Drop(b.ShardPath(r.Shard, statedir.DotEra)) })
}

// enterEra applies the first entry of an era, which stands in no log: the state
// begins with it.
func (b Box) enterEra(r *replicadir.Replica, note Era) error {
	hs, _, err := r.Log.InitialState()
	if err != nil {
		return err
	}
	index, term := r.State.Applied()
	mem := confstate.Only(note.New, b.Box, note.Era)
	// No term of one side is one of another that began an era from the same log.
	next := 1 + uint64(note.New)%(1<<24)
	past := confstate.Past{Era: r.Members().Era, Term: term, Index: index, Next: max(term, hs.GetTerm()) + next}
	return r.Overrule(entry.Position{Index: index + 1, Term: past.Next}, mem, func(tx kv.Writer) error {
		if r.Shard != ident.CircleShard && (catalog.View{Reader: tx}).Level() >= 2 {
			past.Write(tx)
		}
		if note.Refound != nil {
			return b.refound(tx, index+1, note)
		}
		if note.Command == nil {
			return nil
		}
		c, err := circlestate.DecodeCommand(note.Command)
		if err != nil {
			return err
		}
		out, err := b.Applier.Directory.Apply(tx, index+1, c)
		if err == nil && out.Code != circlestate.Done {
			err = fmt.Errorf("takeover refused: %s", out.Code)
		}
		return err
	})
}

// NewNumber draws a number for the replica with which an era begins. Two sides
// that know nothing of each other and both begin one must not draw the same.
func NewNumber(next ident.ReplicaID) ident.ReplicaID {
	return next + ident.ReplicaID(rand.Uint64N(1<<40))
}

// Rehearse finds out what the takeover, or the refounding, leads to, before anything is changed, and up
// to which entry of the log that holds.
func (b Box) Rehearse(rep *replicadir.Replica, sign func(circlestate.View) (roster.Change, error)) (note Era, last uint64, err error) {
	if last, err = rep.Log.LastIndex(); err != nil {
		return note, 0, err
	}
	err = rep.State.ViewAt(func(r kv.Reader, applied uint64) error {
		layer := kv.NewLayer(r)
		err := rep.Tail(func(e *pb.Entry) error { return b.rehearseEntry(layer, applied, e) })
		if err != nil {
			return err
		}
		change, err := sign(b.Applier.Directory.View(layer))
		if err != nil {
			return err
		}
		v := b.Applier.Directory.View(layer)
		p, _ := v.Placement(ident.CircleShard)
		note = Era{Old: rep.ID, New: NewNumber(p.Next), Era: v.Roster().Era() + 1}
		if change.Kind == roster.Refound {
			note.Refound = roster.Encode(change)
			return b.refound(layer, last+1, note)
		}
		c := circlestate.Command{By: b.Box, Time: b.Now().UnixMilli(), Takeover: &circlestate.Takeover{Change: change, Replica: note.New}}
		crand.Read(c.ID[:])
		if note.Command, err = circlestate.EncodeCommand(c); err != nil {
			return err
		}
		out, err := b.Applier.Directory.Apply(layer, last+1, c)
		if err == nil && out.Code != circlestate.Done {
			err = fmt.Errorf("takeover refused: %s", out.Code)
		}
		return err
	})
	return note, last, err
}

func (b Box) refound(tx kv.Writer, index uint64, note Era) error {
	change, err := roster.Decode(note.Refound)
	if err != nil {
		return err
	}
	return b.Applier.Directory.Refound(tx, index, change, note.New)
}

func (b Box) rehearseEntry(layer *kv.Layer, applied uint64, e *pb.Entry) error {
	if e.GetIndex() <= applied || e.GetType() != pb.EntryNormal || len(e.GetData()) == 0 {
		return nil
	}
	body, err := entry.Decode(e.GetData())
	if err != nil {
		return err
	}
	c, err := circlestate.DecodeCommand(body.Body)
	if err != nil {
		return err
	}
	_, err = b.Applier.Directory.Apply(layer, e.GetIndex(), c)
	return err
}

// readEraNote returns the note that stands for a shard, nil when none does or it cannot be read.
func (b Box) readEraNote(shard ident.ShardID) *Era {
	var note Era
	data, err := atomicfile.Kept(b.ShardPath(shard, statedir.DotEra), maxEraNote)
	if err == nil {
		err = wire.Unmarshal(data, &note)
	}
	if err == nil {
		return &note
	}
	if !errors.Is(err, fs.ErrNotExist) {
		b.Logger.Warn("note of an era unreadable", "shard", shard, "err", err) // see unnotedEra
	}
	return nil
}

// resumeEra goes on with what a power cut ended, before the replica is opened. It
// returns the number that the replica now has.
func (b Box) resumeEra(shard ident.ShardID, id ident.ReplicaID) (_ ident.ReplicaID, err error) {
	note := b.readEraNote(shard)
	if note == nil || note.Old != id { // all that was left to do was to remove the note
		return id, atomicfile.Drop(b.ShardPath(shard, statedir.DotEra))
	}
	r := b.Replica(shard, id)
	err = r.Load()
	if errors.Is(err, kv.ErrDamaged) { // without a state none begins; Open sees to it, and the box starts
		return id, atomicfile.Drop(b.ShardPath(shard, statedir.DotEra))
	}
	if err != nil {
		return 0, err
	}
	return note.New, replicadir.InOrder(b.EraSteps(r, *note))
}

// unnotedEra returns the note of an era which the state has entered while its name is still that of before.
func (b Box) unnotedEra(r *replicadir.Replica) (Era, bool) {
	m := r.Members()
	id := m.ReplicaOf(b.Box)
	return Era{Old: r.ID, New: id, Era: m.Era}, m.Era > 0 && id > r.ID && m.Alone(id)
}
