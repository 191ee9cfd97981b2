package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/kv"
)

// Of two voters, each was needed for every decision. So one that has its log knows all that the other,
// whose log is lost, can have promised: every entry that was committed stands in it, and nobody was
// elected without its vote. It vouches for the other: it moves to a later term, in which no answer
// from before counts, and gives its state with all that its log has. The other goes on from there under its old number.
//
// Where one voted alone, or the membership was being changed, no single box can know so much. Then all must answer,
// and whoever has most vouches; that may be the replica itself, which then goes on with what it has.

// serviceVouch is the service by which a box whose log is lost asks what it may go on with.
const serviceVouch = "redhen/vouch/1"

// vouchRequest is asked by the box of a replica whose log is lost; with Most, of the one that
// has most by everybody's word.
type vouchRequest struct {
	Shard     ident.ShardID   `cbor:"1,keyasint"`
	Replica   ident.ReplicaID `cbor:"2,keyasint"`
	WantVouch bool            `cbor:"3,keyasint,omitempty"`
	Term      uint64          `cbor:"4,keyasint,omitempty"` // the highest that anybody told of
	Era       uint64          `cbor:"5,keyasint,omitempty"` // of the replica
}

// vouchReply says how a shard stands without that replica, and with Vouched what it begins with.
type vouchReply struct {
	Verdict quorumVerdict  `cbor:"1,keyasint"`
	End     entry.Position `cbor:"2,keyasint"` // of the log here; of the state where the log is lost, too
	Term    uint64         `cbor:"3,keyasint,omitempty"`

	Vouched  bool        `cbor:"4,keyasint,omitempty"`
	Snapshot snapshotRef `cbor:"5,keyasint"` // a state that ends where End says
}

// quorumVerdict is how a shard stands without one replica, as far as one box can know.
type quorumVerdict uint8

const (
	verdictNoReplica        quorumVerdict = 0 // this box holds none of it
	verdictUnknown          quorumVerdict = 1 // it cannot say: its own replica is being healed, or does not know the other one
	verdictLogLostToo       quorumVerdict = 2 // its log is lost as well
	verdictOthersHaveQuorum quorumVerdict = 3 // the others decide without it
	verdictResponderSawAll  quorumVerdict = 4 // nothing was decided without the replica here
	verdictResponderMayLag  quorumVerdict = 5 // something may have been
)

// errOthersHaveQuorum says that the others decide: they give the replica a new number.
var errOthersHaveQuorum = errors.New("the others decide without it")

// vouchReplies is what the other boxes say to one whose log is lost.
type vouchReplies struct {
	best          vouchReply // of the one that has most
	bestBox       ident.BoxID
	maxTerm       uint64 // the highest that anybody told of
	unansweredErr error  // why somebody did not say
}

func (a *vouchReplies) add(box ident.BoxID, r vouchReply) {
	a.maxTerm = max(a.maxTerm, r.Term)
	better := cmp.Or(r.End.Compare(a.best.End), cmp.Compare(r.Verdict, a.best.Verdict), cmp.Compare(a.bestBox, box))
	if r.Verdict != verdictNoReplica && (a.bestBox == "" || better > 0) {
		a.best, a.bestBox = r, box
	}
}

// findResumePoint asks the other boxes what a replica of this box may go on with.
func (h *replicaRepairer) findResumePoint(ctx context.Context, rep *replica) (recovery.RestartPoint, error) {
	if rep.IsSoleVoter() {
		if err := h.salvageLog(rep); err != nil {
			return recovery.RestartPoint{}, err
		}
	}
	var all vouchReplies
	// mutant: go on without asking after a lost log
	for _, box := range h.peers.SortByRTT(h.circle.allOtherBoxes()) {
		r, err := h.requestVouch(ctx, box, vouchRequest{Shard: rep.Shard, Replica: rep.ID, Era: rep.Members().Era})
		switch {
		case err != nil:
			all.unansweredErr = err
		case r.Verdict == verdictUnknown:
			all.unansweredErr = fmt.Errorf("%s cannot say now", box.Short())
		case r.Verdict == verdictOthersHaveQuorum:
			return recovery.RestartPoint{}, errOthersHaveQuorum
		case r.Verdict == verdictResponderSawAll:
			return h.resumeFromBox(ctx, rep, box, 0)
		default:
			all.add(box, r)
		}
	}
	if all.unansweredErr != nil {
		return recovery.RestartPoint{}, fmt.Errorf("%w: %w", ErrPartitioned, all.unansweredErr)
	}
	return h.chooseFromAllReplies(ctx, rep, all)
}

// chooseFromAllReplies judges when all have answered, and none could tell alone.
func (h *replicaRepairer) chooseFromAllReplies(ctx context.Context, rep *replica, all vouchReplies) (recovery.RestartPoint, error) {
	mine := rep.AppliedPosition()
	ahead := all.best.End.Compare(mine)
	switch {
	case all.bestBox != "" && all.best.Verdict > verdictLogLostToo && ahead >= 0:
		return h.resumeFromBox(ctx, rep, all.bestBox, all.maxTerm)
	case all.bestBox != "" && (ahead > 0 || ahead == 0 && all.bestBox < h.cfg.Box):
		return recovery.RestartPoint{}, fmt.Errorf("%s lost its log, too, and goes on first", all.bestBox.Short())
	case mine.Index == 0:
		return recovery.RestartPoint{}, errors.New("nobody has a state of it")
	}
	return recovery.RestartPoint{ID: rep.ID, Term: distantTerm(max(all.maxTerm, mine.Term)), MayHaveLostEntries: true}, h.salvageLog(rep)
}

func (h *replicaRepairer) requestVouch(ctx context.Context, box ident.BoxID, q vouchRequest) (r vouchReply, err error) {
	ctx, cancel := context.WithTimeout(ctx, peer.CallTimeout)
	defer cancel()
	err = h.rpc.Call(ctx, box, serviceVouch, q, &r)
	return r, err
}

// resumeFromBox has a box vouch for the replica, and fetches the state to go on with.
func (h *replicaRepairer) resumeFromBox(ctx context.Context, rep *replica, box ident.BoxID, term uint64) (recovery.RestartPoint, error) {
	r, err := h.requestVouch(ctx, box, vouchRequest{Shard: rep.Shard, Replica: rep.ID, WantVouch: true, Term: term, Era: rep.Members().Era})
	if err == nil && !r.Vouched {
		err = fmt.Errorf("%s does not vouch for it now", box.Short())
	}
	if err != nil {
		return recovery.RestartPoint{}, err
	}
	p := recovery.RestartPoint{ID: rep.ID, Term: r.Term}
	if r.End.Compare(rep.AppliedPosition()) <= 0 {
		return p, nil
	}
	p.StatePath = rep.Path + statedir.SuffixRebuiltState
	return p, h.chunkSync.FetchFile(ctx, box, r.Snapshot.Name, p.StatePath, r.Snapshot.Size, r.Snapshot.Hash)
}

func (h *replicaRepairer) serveVouch(ctx context.Context, from ident.BoxID, q vouchRequest) (vouchReply, error) {
	rep := h.replicas.get(q.Shard)
	switch {
	case rep == nil:
		return vouchReply{}, nil
	case rep.isLogLost():
		return vouchReply{Verdict: verdictLogLostToo, End: rep.AppliedPosition()}, nil
	case rep.failure() != nil || rep.currentPhase() == phaseEnding:
		return vouchReply{Verdict: verdictUnknown}, nil
	}
	r, err := callOn(ctx, rep.applyQueue, func() (vouchReply, error) { return rep.assessQuorum(from, q), nil })
	if q.WantVouch && r.Verdict >= verdictResponderSawAll {
		r = h.vouch(ctx, rep, from, q, r)
	}
	return r, err
}

// assessQuorum tells how the shard stands without a replica of another box; by the applier.
func (r *replica) assessQuorum(from ident.BoxID, q vouchRequest) vouchReply {
	reply := vouchReply{Verdict: verdictUnknown, End: r.LastLogPosition()}
	if v := r.published.Load(); v != nil {
		reply.Term = v.term
	}
	all, err := r.memberships()
	if err != nil {
		return reply
	}
	current := all[0]
	known := len(current.BoxByReplica) == 0 || slices.ContainsFunc(all, func(m confstate.Membership) bool { return m.HasReplica(q.Replica) })
	switch others := !slices.ContainsFunc(all, func(m confstate.Membership) bool { return !m.HasQuorumWithout(q.Replica) }); {
	case current.HasReplica(q.Replica) && current.BoxByReplica[q.Replica] != from: // it asks for another box's
	case !known && q.Era > current.Era: // the one here is of an era that is over
		return vouchReply{}
	case others && current.IsVoter(r.ID) && !r.isPartitioned():
		reply.Verdict = verdictOthersHaveQuorum
	case !known && (q.WantVouch || q.Era < current.Era): // what is here may not follow from what is there
	case len(all) == 1 && current.QuorumRequiresBoth(r.ID, q.Replica):
		reply.Verdict = verdictResponderSawAll
	default:
		reply.Verdict = verdictResponderMayLag
	}
	return reply
}

// memberships returns the membership that is in force, and those that the rest of the log leads to.
func (r *replica) memberships() ([]confstate.Membership, error) {
	all := []confstate.Membership{*r.Members()}
	err := r.ForEachUnappliedEntry(func(e *pb.Entry) error {
		cc, err := confstate.DecodeConfChange(e)
		if err != nil || cc == nil {
			return err
		}
		next, err := all[len(all)-1].ApplyChange(cc, e.GetIndex())
		all = append(all, next)
		return err
	})
	return all, err
}

// vouch moves the group here to a later term, and offers the state with all that its log has.
func (h *replicaRepairer) vouch(ctx context.Context, rep *replica, from ident.BoxID, q vouchRequest, r vouchReply) vouchReply {
	r.Term, _ = callOn(ctx, h.loopQueue, func() (uint64, error) { return h.loop.jumpToDistantTerm(rep, q), nil })
	if r.Term == 0 {
		return vouchReply{Verdict: verdictUnknown}
	}
	s, err := callOn(ctx, rep.applyQueue, rep.snapshotAtLogEnd)
	if r.Vouched = err == nil; r.Vouched {
		r.End, r.Snapshot = entry.Position{Index: s.meta.GetIndex(), Term: s.meta.GetTerm()}, s.ref
	}
	h.log.Info("vouches for a replica whose log is lost", "shard", q.Shard, "box", from.Short(), "term", r.Term, "index", r.End.Index, "err", err)
	return r
}

// jumpToDistantTerm moves the group to a term that the lost replica never heard of, zero when it is gone; on the loop. Any word
// of a later term ends what was said in earlier ones, and this one asks for nothing else.
func (l *raftLoop) jumpToDistantTerm(rep *replica, q vouchRequest) uint64 {
	g := l.groupOf(rep)
	if g == nil || rep.failure() != nil {
		return 0
	}
	term := distantTerm(max(q.Term, g.rawNode.BasicStatus().GetTerm()))
	g.stepLocal(&pb.Message{
		Type: pb.MsgTransferLeader.Enum(), From: proto.Uint64(uint64(q.Replica)), To: proto.Uint64(uint64(g.id)), Term: proto.Uint64(term),
	})
	g.wake()
	return term
}

// snapshotAtLogEnd offers a copy of the state to which all was applied that the log has, committed or not: there is nobody
// who could have decided otherwise. By the applier.
func (r *replica) snapshotAtLogEnd() (*localSnapshot, error) {
	path := r.Path + statedir.SuffixSnapshot + "end"
	if _, err := r.State.WriteSnapshot(path); err != nil {
		return nil, err
	}
	defer os.Remove(path)
	state, err := kv.Open(path)
	if err != nil {
		return nil, err
	}
	defer state.Close()
	end, err := r.WithState(state)
	if err == nil {
		err = end.ApplyLogTail()
	}
	if err != nil {
		return nil, err
	}
	s, err := r.copyState(end, path)
	if err != nil {
		return nil, err
	}
	s.ref.Name += "-end"
	r.mu.Lock()
	old := r.logEndSnapshot
	r.logEndSnapshot = s
	r.mu.Unlock()
	if old != nil && old.path != s.path {
		r.withdrawSnapshot(old)
	}
	r.chunkSync.OfferFile(s.ref.Name, s.path)
	return s, nil
}
