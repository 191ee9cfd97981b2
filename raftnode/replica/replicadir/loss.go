package replicadir

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// A state of which only a part could be read is repaired, and gets all that the log has. It is not what the
// entries led to: where no other box has a state it becomes the state all the same, and a note names what is
// lost. Else it stands in (Condition.StandIn).

// restoreInPart goes on with a file that was salvaged.
func (r *opening) restoreInPart(path string) error {
	state, err := kv.Open(path)
	if err != nil {
		return err
	}
	p := &partial{rep: r}
	p.from.Index, p.from.Term = state.Applied()
	to := slices.MaxFunc([]entry.Position{p.from, r.LogEnd(), {Index: 1, Term: 1}}, entry.Position.Compare)
	if err := state.Amend(to.Index, to.Term, p.repair); err != nil {
		return errors.Join(err, state.Close())
	}
	if !p.alone {
		return r.standInWith(state, p.from.Index > 0)
	}
	r.folder.Logger.Error("state restored in part", "shard", r.Shard, "lost", len(p.lost))
	return InOrder([]func() error{
		state.Close,
		func() error { return r.noteLoss(p.lost) },
		func() error { return atomicfile.Rename(path, r.Path) },
		func() error { return atomicfile.Remove(r.secondPath()) },
	})
}

// partial is a state that is being repaired.
type partial struct {
	rep   *opening
	from  entry.Position // where it was read
	lost  []string
	alone bool // no other box has a state of the shard
}

func (p *partial) repair(tx kv.Writer) error {
	r := p.rep
	m, err := confstate.Read(tx)
	if err != nil {
		return err
	}
	if r.Shard != ident.CircleShard {
		m.Era = cmp.Or(m.Era, r.folder.placedEra(r.Shard))
		p.lost = catalog.Repair(tx, catalog.WriteID{Box: r.folder.Box, Inc: entry.NewIncarnation(m.Era)}, max(r.folder.Now().UnixMilli(), 0))
	} else if p.lost, err = r.folder.Applier.Directory.Repair(tx, max(p.from.Index, 1), r.folder.Box, nil); err != nil {
		return err
	}
	first, _ := r.Log.FirstIndex() // Entries tells of a log that does not answer
	if err := r.Entries(max(first, p.from.Index+1), func(e *pb.Entry) error { return p.apply(tx, &m, e) }); err != nil {
		return err
	}
	if r.Shard != ident.CircleShard {
		p.alone = r.folder.Circle.HoldsAlone(r.Shard, m) || r.pooled != nil && m.Boxes[r.ID] != "" && r.logReaches(p.from.Index)
	} else if err := p.finishCircle(tx, &m); err != nil {
		return err
	}
	if p.alone && (!m.Has(r.ID) || m.Boxes[r.ID] == "" || !r.logReaches(p.from.Index)) {
		m = confstate.Only(r.ID, r.folder.Box, m.Era)
	}
	return m.Write(tx)
}

// apply does what an entry can still do: what it builds on may be lost.
func (p *partial) apply(tx kv.Writer, m *confstate.Set, e *pb.Entry) error {
	if cc, _ := confstate.ChangeOf(e); cc != nil {
		if next, err := m.After(cc, e.GetIndex()); err == nil {
			*m = next
		}
		return nil
	}
	for _, w := range entry.Detached(e) {
		if w.Level == catalog.Level && w.Op.If == (catalog.Condition{}) {
			w.Promised = true // it stays in sight without its directory
		}
		if _, err := catalog.Apply(tx, e.GetIndex(), w, nil); err != nil {
			return err
		}
	}
	body, err := entry.Decode(e.GetData())
	if err != nil || body.Kind != entry.Command {
		return nil
	}
	c, err := circlestate.DecodeCommand(body.Body)
	if err == nil {
		_, err = p.rep.folder.Applier.Directory.Apply(tx, e.GetIndex(), c)
	}
	return err
}

// finishCircle refuses records whose roster is not the last that this box knew, and has those of a box without friends name all that it holds.
func (p *partial) finishCircle(tx kv.Writer, m *confstate.Set) error {
	f, v := p.rep.folder, p.rep.folder.Applier.Directory.View(tx)
	boxes, known := v.Roster(), f.Circle.Others()
	others := slices.DeleteFunc(boxes.Members(), func(b roster.Box) bool { return b.ID == f.Box })
	unheard := slices.ContainsFunc(known, func(id ident.BoxID) bool { _, ok := boxes.Box(id); return !ok })
	if unheard || slices.ContainsFunc(others, func(b roster.Box) bool { return !slices.Contains(known, b.ID) }) {
		return circlestate.ErrNoRoster
	}
	if p.alone = len(others) == 0; !p.alone {
		return nil
	}
	placed, _ := v.Placement(ident.CircleShard)
	m.Era = cmp.Or(m.Era, placed.Era)
	states, err := f.Find(statedir.DotDB)
	held := map[ident.ShardID]ident.ReplicaID{ident.CircleShard: p.rep.ID}
	for _, r := range states {
		held[r.Shard] = r.ID
	}
	lost, err2 := f.Applier.Directory.Repair(tx, max(p.from.Index, 1), f.Box, held)
	p.lost = append(p.lost, lost...)
	return errors.Join(err, err2)
}

// The note that a state was restored in part has a line with the time, then one for each
// thing that is lost. While it stands no garbage goes, which a lost record may have named.
const maxLossNote = 64 << 20 // bytes

func (r *Replica) noteLoss(lost []string) error {
	_, before := r.folder.Loss(r.Shard)
	lost = slices.Compact(slices.Sorted(slices.Values(append(lost, before...))))
	return atomicfile.Replace(r.folder.ShardPath(r.Shard, statedir.DotLoss), fmt.Appendf(nil, "%d\n%s", r.folder.Now().UnixMilli(), strings.Join(lost, "\n")))
}

// Loss returns when a state of a shard was restored in part, and what was lost. A note that cannot be read
// names nothing, and holds all the same.
func (f *Folder) Loss(shard ident.ShardID) (when string, lost []string) {
	b, _ := atomicfile.Read(f.ShardPath(shard, statedir.DotLoss), maxLossNote)
	when, rest, _ := strings.Cut(string(b), "\n")
	return when, strings.FieldsFunc(rest, func(r rune) bool { return r == '\n' })
}

// standInWith has a state that was restored in part answer for this replica, unless nothing of it could be read:
// programs would take an empty list for the truth.
func (r *opening) standInWith(state *kv.Store, readable bool) error {
	o, err := r.Over(state)
	if err == nil && !readable {
		err = state.View(func(rd kv.Reader) error {
			readable = r.Shard == ident.CircleShard || catalog.View{Reader: rd}.Stats().Files > 0
			return nil
		})
	}
	if err != nil || !readable {
		return errors.Join(err, state.Close())
	}
	r.StandIn = o
	return nil
}

// placedEra is the era of a shard as far as the directory tells.
func (f *Folder) placedEra(shard ident.ShardID) (era uint64) {
	_ = f.Circle.Directory(func(v circlestate.View) error { // without a circle there is one
		p, _ := v.Placement(shard)
		era = p.Era
		return nil
	})
	return era
}
