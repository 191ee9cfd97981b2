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
// lost. Else it stands in (OpenResult.SalvagedReplica).

// restorePartially goes on with a file that was salvaged.
func (r *replicaOpener) restorePartially(path string) error {
	state, err := kv.Open(path)
	if err != nil {
		return err
	}
	p := &partialRestore{opener: r}
	p.salvagedAt.Index, p.salvagedAt.Term = state.Applied()
	to := slices.MaxFunc([]entry.Position{p.salvagedAt, r.LastLogPosition(), {Index: 1, Term: 1}}, entry.Position.Compare)
	if err := state.ApplyRepair(to.Index, to.Term, p.repair); err != nil {
		return errors.Join(err, state.Close())
	}
	if !p.isSoleHolder {
		return r.useSalvagedState(state, p.salvagedAt.Index > 0)
	}
	r.folder.Logger.Error("state restored in part", "shard", r.Shard, "lost", len(p.lostItems))
	return RunSteps([]func() error{
		state.Close,
		func() error { return r.writeLossReport(p.lostItems) },
		func() error { return atomicfile.Rename(path, r.Path) },
		func() error { return atomicfile.Remove(r.backupPath()) },
	})
}

// partialRestore is a state that is being repaired.
type partialRestore struct {
	opener       *replicaOpener
	salvagedAt   entry.Position // where it was read
	lostItems    []string
	isSoleHolder bool // no other box has a state of the shard
}

func (p *partialRestore) repair(tx kv.Writer) error {
	r := p.opener
	m, err := confstate.Read(tx)
	if err != nil {
		return err
	}
	if r.Shard != ident.CircleShard {
		m.Era = cmp.Or(m.Era, r.folder.placementEra(r.Shard))
		p.lostItems = catalog.Repair(tx, catalog.WriteID{Box: r.folder.Box, Incarnation: entry.NewIncarnation(m.Era)}, max(r.folder.Now().UnixMilli(), 0))
	} else if p.lostItems, err = r.folder.Applier.CircleStateMachine.Repair(tx, max(p.salvagedAt.Index, 1), r.folder.Box, nil); err != nil {
		return err
	}
	first, _ := r.Log.FirstIndex() // Entries tells of a log that does not answer
	if err := r.ForEachEntry(max(first, p.salvagedAt.Index+1), func(e *pb.Entry) error { return p.applyEntry(tx, &m, e) }); err != nil {
		return err
	}
	if r.Shard != ident.CircleShard {
		p.isSoleHolder = r.folder.Circle.IsSoleHolder(r.Shard, m) || r.peerFiles != nil && m.BoxByReplica[r.ID] != "" && r.logReachesBackTo(p.salvagedAt.Index)
	} else if err := p.finishCircleState(tx, &m); err != nil {
		return err
	}
	if p.isSoleHolder && (!m.HasReplica(r.ID) || m.BoxByReplica[r.ID] == "" || !r.logReachesBackTo(p.salvagedAt.Index)) {
		m = confstate.SingleVoter(r.ID, r.folder.Box, m.Era)
	}
	return m.Write(tx)
}

// applyEntry does what an entry can still do: what it builds on may be lost.
func (p *partialRestore) applyEntry(tx kv.Writer, m *confstate.Membership, e *pb.Entry) error {
	if cc, _ := confstate.DecodeConfChange(e); cc != nil {
		if next, err := m.ApplyChange(cc, e.GetIndex()); err == nil {
			*m = next
		}
		return nil
	}
	for _, w := range entry.ExtractStandaloneWrites(e) {
		if w.Level == catalog.Level && w.Op.If == (catalog.Condition{}) {
			w.EarlyAck = true // it stays in sight without its directory
		}
		if _, err := catalog.Apply(tx, e.GetIndex(), w, nil); err != nil {
			return err
		}
	}
	body, err := entry.Decode(e.GetData())
	if err != nil || body.Kind != entry.KindCommand {
		return nil
	}
	c, err := circlestate.DecodeCommand(body.Body)
	if err == nil {
		_, err = p.opener.folder.Applier.CircleStateMachine.Apply(tx, e.GetIndex(), c)
	}
	return err
}

// finishCircleState refuses records whose roster is not the last that this box knew, and has those of a box without friends name all that it holds.
func (p *partialRestore) finishCircleState(tx kv.Writer, m *confstate.Membership) error {
	f, v := p.opener.folder, p.opener.folder.Applier.CircleStateMachine.View(tx)
	boxes, known := v.Roster(), f.Circle.OtherMembers()
	others := slices.DeleteFunc(boxes.Members(), func(b roster.Box) bool { return b.ID == f.Box })
	missingFromRoster := slices.ContainsFunc(known, func(id ident.BoxID) bool { _, ok := boxes.Box(id); return !ok })
	if missingFromRoster || slices.ContainsFunc(others, func(b roster.Box) bool { return !slices.Contains(known, b.ID) }) {
		return circlestate.ErrNoRoster
	}
	if p.isSoleHolder = len(others) == 0; !p.isSoleHolder {
		return nil
	}
	placed, _ := v.Placement(ident.CircleShard)
	m.Era = cmp.Or(m.Era, placed.Era)
	states, err := f.FindReplicas(statedir.SuffixDB)
	held := map[ident.ShardID]ident.ReplicaID{ident.CircleShard: p.opener.ID}
	for _, r := range states {
		held[r.Shard] = r.ID
	}
	lost, err2 := f.Applier.CircleStateMachine.Repair(tx, max(p.salvagedAt.Index, 1), f.Box, held)
	p.lostItems = append(p.lostItems, lost...)
	return errors.Join(err, err2)
}

// The note that a state was restored in part has a line with the time, then one for each
// thing that is lost. While it stands no garbage goes, which a lost record may have named.
const maxLossReportSize = 64 << 20 // bytes

func (r *Replica) writeLossReport(lost []string) error {
	_, before := r.folder.ReadLossReport(r.Shard)
	lost = slices.Compact(slices.Sorted(slices.Values(append(lost, before...))))
	return atomicfile.Replace(r.folder.ShardPath(r.Shard, statedir.SuffixLossReport), fmt.Appendf(nil, "%d\n%s", r.folder.Now().UnixMilli(), strings.Join(lost, "\n")))
}

// ReadLossReport returns when a state of a shard was restored in part, and what was lost. A note that cannot be read
// names nothing, and holds all the same.
func (f *Folder) ReadLossReport(shard ident.ShardID) (when string, lost []string) {
	b, _ := atomicfile.Read(f.ShardPath(shard, statedir.SuffixLossReport), maxLossReportSize)
	when, rest, _ := strings.Cut(string(b), "\n")
	return when, strings.FieldsFunc(rest, func(r rune) bool { return r == '\n' })
}

// useSalvagedState has a state that was restored in part answer for this replica, unless nothing of it could be read:
// programs would take an empty list for the truth.
func (r *replicaOpener) useSalvagedState(state *kv.Store, readable bool) error {
	o, err := r.WithState(state)
	if err == nil && !readable {
		err = state.View(func(rd kv.Reader) error {
			readable = r.Shard == ident.CircleShard || catalog.View{Reader: rd}.Stats().Files > 0
			return nil
		})
	}
	if err != nil || !readable {
		return errors.Join(err, state.Close())
	}
	r.SalvagedReplica = o
	return nil
}

// placementEra is the era of a shard as far as the directory tells.
func (f *Folder) placementEra(shard ident.ShardID) (era uint64) {
	_ = f.Circle.ViewCircleState(func(v circlestate.View) error { // without a circle there is one
		p, _ := v.Placement(shard)
		era = p.Era
		return nil
	})
	return era
}
