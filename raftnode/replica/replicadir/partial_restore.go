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

// If only part of a state can be read, that part is repaired and the whole raft log is applied to
// it. The result is not the state that the entries originally produced. If no other box has a state
// of the shard, the result becomes the replica's state anyway, and a loss report lists what is
// missing. Otherwise it is used only as a temporary substitute (see [OpenResult.SalvagedReplica]).

// restorePartially repairs the state file at path, which holds only the records that could be read
// from a damaged file. If no other box has a state of the shard, the result becomes the replica's
// state. Otherwise it is only a temporary substitute (see [OpenResult.SalvagedReplica]).
func (r *replicaOpener) restorePartially(path string) error {
	state, err := kv.Open(path)
	if err != nil {
		return err
	}
	p := &partialRestore{opener: r}
	p.salvagedPosition.Index, p.salvagedPosition.Term = state.AppliedPosition()
	to := slices.MaxFunc([]entry.Position{p.salvagedPosition, r.LastLogPosition(), {Index: 1, Term: 1}}, entry.Position.Compare)
	if err := state.ApplyRepair(to.Index, to.Term, p.repair); err != nil {
		return errors.Join(err, state.Close())
	}
	if !p.isSoleHolder {
		return r.useSalvagedState(state, p.salvagedPosition.Index > 0)
	}
	r.folder.Logger.Error("state restored in part", "shard", r.Shard, "lost", len(p.lostItems))
	return RunSteps([]func() error{
		state.Close,
		func() error { return r.writeLossReport(p.lostItems) },
		func() error { return atomicfile.Rename(path, r.StatePath) },
		func() error { return atomicfile.Remove(r.backupPath()) },
	})
}

// partialRestore holds the working data for repairing a state file of which only some records could
// be read.
type partialRestore struct {
	opener           *replicaOpener
	salvagedPosition entry.Position // last entry applied to the recovered records
	lostItems        []string
	isSoleHolder     bool // no other box has a state of the shard
}

// repair makes the records that were recovered from a damaged state file consistent, applies the
// raft log to them, and writes the resulting raft membership.
func (p *partialRestore) repair(tx kv.Writer) error {
	r := p.opener
	m, err := confstate.ReadMembership(tx)
	if err != nil {
		return err
	}
	if r.Shard != ident.CircleShard {
		if m.Era == 0 {
			m.Era, err = r.folder.placementEra(r.Shard)
			if err != nil {
				return err
			}
		}
		p.lostItems = catalog.Repair(tx, catalog.WriteID{Box: r.folder.Box, Incarnation: entry.NewIncarnation(m.Era)}, max(r.folder.Now().UnixMilli(), 0))
	} else if p.lostItems, err = r.folder.Applier.CircleStateMachine.Repair(tx, max(p.salvagedPosition.Index, 1), r.folder.Box, nil); err != nil {
		return err
	}
	first, _ := r.RaftLog.FirstIndex() // ForEachEntry reports a log that cannot be read
	if err := r.ForEachEntry(max(first, p.salvagedPosition.Index+1), func(e *pb.Entry) error { return p.applyEntry(tx, &m, e) }); err != nil {
		return err
	}
	if r.Shard != ident.CircleShard {
		p.isSoleHolder = r.folder.CircleInfo.IsSoleHolder(r.Shard, m) || r.peerDamagedStateFiles != nil && m.BoxByReplica[r.ID] != "" && r.logReachesBackTo(p.salvagedPosition.Index)
	} else if err := p.finishCircleStateRepair(tx, &m); err != nil {
		return err
	}
	if p.isSoleHolder && (!m.HasReplica(r.ID) || m.BoxByReplica[r.ID] == "" || !r.logReachesBackTo(p.salvagedPosition.Index)) {
		m = confstate.SingleVoter(r.ID, r.folder.Box, m.Era)
	}
	return m.Write(tx)
}

// applyEntry applies a raft entry to a partly recovered state. It applies as much of the entry as
// it can, because the records that the entry depends on may be lost.
func (p *partialRestore) applyEntry(tx kv.Writer, m *confstate.Membership, e *pb.Entry) error {
	if cc, _ := confstate.DecodeConfChange(e); cc != nil {
		if next, err := m.ApplyChange(cc, e.GetIndex()); err == nil {
			*m = next
		}
		return nil
	}
	for _, w := range entry.ExtractStandaloneWrites(e) {
		if w.FormatLevel >= 2 && w.Op.Precondition == (catalog.Precondition{}) {
			w.EarlyAck = true // treats the write as acknowledged, so that its file stays visible even if its directory is lost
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

// finishCircleStateRepair completes the repair of a partly recovered circle state. It returns an error if
// the member list in that state does not match the boxes that this box last knew as members. If the
// box is the only member of its circle, the method also makes the circle state list every replica
// that the box holds.
func (p *partialRestore) finishCircleStateRepair(tx kv.Writer, m *confstate.Membership) error {
	f, v := p.opener.folder, p.opener.folder.Applier.CircleStateMachine.View(tx)
	boxes, known := v.Roster(), f.CircleInfo.OtherMembers()
	others := slices.DeleteFunc(boxes.ActiveBoxes(), func(b roster.Box) bool { return b.ID == f.Box })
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
	lost, err2 := f.Applier.CircleStateMachine.Repair(tx, max(p.salvagedPosition.Index, 1), f.Box, held)
	p.lostItems = append(p.lostItems, lost...)
	return errors.Join(err, err2)
}

// maxLossReportSize limits the size of a loss report, the file that records that a state was only
// partly restored. Its first line is a timestamp, and each further line names one lost item.
// Garbage collection is suspended while the file exists, because a lost record may have referred to
// any chunk.
const maxLossReportSize = 64 << 20 // bytes

// writeLossReport writes the shard's loss report, adding lost to the items that it already lists.
func (r *Replica) writeLossReport(lost []string) error {
	_, before := r.folder.ReadLossReport(r.Shard)
	lost = slices.Compact(slices.Sorted(slices.Values(append(lost, before...))))
	return atomicfile.Replace(r.folder.ShardPath(r.Shard, statedir.SuffixLossReport), fmt.Appendf(nil, "%d\n%s", r.folder.Now().UnixMilli(), strings.Join(lost, "\n")))
}

// ReadLossReport returns when the state of a shard was partly restored, and what was lost. An
// unreadable report yields no items, but still suspends garbage collection.
func (f *Folder) ReadLossReport(shard ident.ShardID) (when string, lost []string) {
	b, _ := atomicfile.Read(f.ShardPath(shard, statedir.SuffixLossReport), maxLossReportSize)
	when, rest, _ := strings.Cut(string(b), "\n")
	return when, strings.FieldsFunc(rest, func(r rune) bool { return r == '\n' })
}

// useSalvagedState stores a partly restored state in [OpenResult.SalvagedReplica], where it serves
// as a temporary substitute for this replica's damaged state. The readable argument tells whether
// the index of the last applied entry could be read from the damaged file. If it could not, and the
// restored state of a space has no files, the method closes the state instead, because clients
// would mistake an empty directory listing for the real contents.
func (r *replicaOpener) useSalvagedState(state *kv.Store, readable bool) error {
	o, err := r.WithState(state)
	if err == nil && !readable {
		err = state.View(func(rd kv.Reader) error {
			readable = r.Shard == ident.CircleShard || catalog.View{Reader: rd}.Stats().FileCount > 0
			return nil
		})
	}
	if err != nil || !readable {
		return errors.Join(err, state.Close())
	}
	r.SalvagedReplica = o
	return nil
}

// placementEra returns the era number that the circle state records for a shard. The number
// increases each time the shard continues without its lost voters. It fails while the circle state
// is being reopened, so that the repair is tried again and does not store era 0. A corrupt circle
// state yields 0, because the files of the space must stay readable without it.
func (f *Folder) placementEra(shard ident.ShardID) (uint64, error) {
	era, err := circlestate.ReadChecked(f.CircleInfo, func(v circlestate.View) uint64 {
		p, _ := v.Placement(shard)
		return p.Era
	})
	if errors.Is(err, kv.ErrClosed) {
		return 0, err
	}
	return era, nil
}
