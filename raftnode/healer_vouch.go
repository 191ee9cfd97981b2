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

// vouchCall is asked by the box of a replica whose log is lost; with Most, of the one that
// has most by everybody's word.
type vouchCall struct {
	Shard   ident.ShardID   `cbor:"1,keyasint"`
	Replica ident.ReplicaID `cbor:"2,keyasint"`
	Most    bool            `cbor:"3,keyasint,omitempty"`
	Term    uint64          `cbor:"4,keyasint,omitempty"` // the highest that anybody told of
	Era     uint64          `cbor:"5,keyasint,omitempty"` // of the replica
}

// vouchReply says how a shard stands without that replica, and with Vouched what it begins with.
type vouchReply struct {
	Stand stand          `cbor:"1,keyasint"`
	End   entry.Position `cbor:"2,keyasint"` // of the log here; of the state where the log is lost, too
	Term  uint64         `cbor:"3,keyasint,omitempty"`

	Vouched bool        `cbor:"4,keyasint,omitempty"`
	Ref     snapshotRef `cbor:"5,keyasint"` // a state that ends where End says
}

// stand is how a shard stands without one replica, as far as one box can know.
type stand uint8

const (
	standNone    stand = 0 // this box holds none of it
	standCannot  stand = 1 // it cannot say: its own replica is being healed, or does not know the other one
	standLost    stand = 2 // its log is lost as well
	standOthers  stand = 3 // the others decide without it
	standPair    stand = 4 // nothing was decided without the replica here
	standPerhaps stand = 5 // something may have been
)

// errNotNeeded says that the others decide: they give the replica a new number.
var errNotNeeded = errors.New("the others decide without it")

// answers is what the other boxes say to one whose log is lost.
type answers struct {
	most    vouchReply // of the one that has most
	at      ident.BoxID
	term    uint64 // the highest that anybody told of
	missing error  // why somebody did not say
}

func (a *answers) hear(box ident.BoxID, r vouchReply) {
	a.term = max(a.term, r.Term)
	better := cmp.Or(r.End.Compare(a.most.End), cmp.Compare(r.Stand, a.most.Stand), cmp.Compare(a.at, box))
	if r.Stand != standNone && (a.at == "" || better > 0) {
		a.most, a.at = r, box
	}
}

// findPlace asks the other boxes what a replica of this box may go on with.
func (h *healer) findPlace(ctx context.Context, rep *replica) (recovery.Place, error) {
	if rep.VotesAlone() {
		if err := h.useReadable(rep); err != nil {
			return recovery.Place{}, err
		}
	}
	var all answers
	// mutant: go on without asking after a lost log
	for _, box := range h.peers.Nearest(h.circle.everybody()) {
		r, err := h.askVouch(ctx, box, vouchCall{Shard: rep.Shard, Replica: rep.ID, Era: rep.Members().Era})
		switch {
		case err != nil:
			all.missing = err
		case r.Stand == standCannot:
			all.missing = fmt.Errorf("%s cannot say now", box.Short())
		case r.Stand == standOthers:
			return recovery.Place{}, errNotNeeded
		case r.Stand == standPair:
			return h.takePlace(ctx, rep, box, 0)
		default:
			all.hear(box, r)
		}
	}
	if all.missing != nil {
		return recovery.Place{}, fmt.Errorf("%w: %w", ErrApart, all.missing)
	}
	return h.placeByAll(ctx, rep, all)
}

// placeByAll judges when all have answered, and none could tell alone.
func (h *healer) placeByAll(ctx context.Context, rep *replica, all answers) (recovery.Place, error) {
	mine := rep.StateEnd()
	ahead := all.most.End.Compare(mine)
	switch {
	case all.at != "" && all.most.Stand > standLost && ahead >= 0:
		return h.takePlace(ctx, rep, all.at, all.term)
	case all.at != "" && (ahead > 0 || ahead == 0 && all.at < h.cfg.Box):
		return recovery.Place{}, fmt.Errorf("%s lost its log, too, and goes on first", all.at.Short())
	case mine.Index == 0:
		return recovery.Place{}, errors.New("nobody has a state of it")
	}
	return recovery.Place{ID: rep.ID, Term: later(max(all.term, mine.Term)), Alone: true}, h.useReadable(rep)
}

func (h *healer) askVouch(ctx context.Context, box ident.BoxID, q vouchCall) (r vouchReply, err error) {
	ctx, end := context.WithTimeout(ctx, peer.CallFor)
	defer end()
	err = h.line.Call(ctx, box, serviceVouch, q, &r)
	return r, err
}

// takePlace has a box vouch for the replica, and fetches the state to go on with.
func (h *healer) takePlace(ctx context.Context, rep *replica, box ident.BoxID, term uint64) (recovery.Place, error) {
	r, err := h.askVouch(ctx, box, vouchCall{Shard: rep.Shard, Replica: rep.ID, Most: true, Term: term, Era: rep.Members().Era})
	if err == nil && !r.Vouched {
		err = fmt.Errorf("%s does not vouch for it now", box.Short())
	}
	if err != nil {
		return recovery.Place{}, err
	}
	p := recovery.Place{ID: rep.ID, Term: r.Term}
	if r.End.Compare(rep.StateEnd()) <= 0 {
		return p, nil
	}
	p.State = rep.Path + statedir.DotRebuilt
	return p, h.exchange.FetchFile(ctx, box, r.Ref.Name, p.State, r.Ref.Size, r.Ref.Hash)
}

func (h *healer) serveVouch(ctx context.Context, from ident.BoxID, q vouchCall) (vouchReply, error) {
	rep := h.replicas.get(q.Shard)
	switch {
	case rep == nil:
		return vouchReply{}, nil
	case rep.lacksLog():
		return vouchReply{Stand: standLost, End: rep.StateEnd()}, nil
	case rep.failure() != nil || rep.in() == ending:
		return vouchReply{Stand: standCannot}, nil
	}
	r, err := ask(ctx, rep.work, func() (vouchReply, error) { return rep.judge(from, q), nil })
	if q.Most && r.Stand >= standPair {
		r = h.vouch(ctx, rep, from, q, r)
	}
	return r, err
}

// judge tells how the shard stands without a replica of another box; by the applier.
func (r *replica) judge(from ident.BoxID, q vouchCall) vouchReply {
	reply := vouchReply{Stand: standCannot, End: r.LogEnd()}
	if v := r.seen.Load(); v != nil {
		reply.Term = v.term
	}
	all, err := r.memberships()
	if err != nil {
		return reply
	}
	now := all[0]
	known := len(now.Boxes) == 0 || slices.ContainsFunc(all, func(m confstate.Set) bool { return m.Has(q.Replica) })
	switch others := !slices.ContainsFunc(all, func(m confstate.Set) bool { return !m.DecidesWithout(q.Replica) }); {
	case now.Has(q.Replica) && now.Boxes[q.Replica] != from: // it asks for another box's
	case !known && q.Era > now.Era: // the one here is of an era that is over
		return vouchReply{}
	case others && now.IsVoter(r.ID) && !r.apart():
		reply.Stand = standOthers
	case !known && (q.Most || q.Era < now.Era): // what is here may not follow from what is there
	case len(all) == 1 && now.Pair(r.ID, q.Replica):
		reply.Stand = standPair
	default:
		reply.Stand = standPerhaps
	}
	return reply
}

// memberships returns the membership that is in force, and those that the rest of the log leads to.
func (r *replica) memberships() ([]confstate.Set, error) {
	all := []confstate.Set{*r.Members()}
	err := r.Tail(func(e *pb.Entry) error {
		cc, err := confstate.ChangeOf(e)
		if err != nil || cc == nil {
			return err
		}
		next, err := all[len(all)-1].After(cc, e.GetIndex())
		all = append(all, next)
		return err
	})
	return all, err
}

// vouch moves the group here to a later term, and offers the state with all that its log has.
func (h *healer) vouch(ctx context.Context, rep *replica, from ident.BoxID, q vouchCall, r vouchReply) vouchReply {
	r.Term, _ = ask(ctx, h.mail, func() (uint64, error) { return h.loop.leapTerm(rep, q), nil })
	if r.Term == 0 {
		return vouchReply{Stand: standCannot}
	}
	s, err := ask(ctx, rep.work, rep.copyEnd)
	if r.Vouched = err == nil; r.Vouched {
		r.End, r.Ref = entry.Position{Index: s.meta.GetIndex(), Term: s.meta.GetTerm()}, s.ref
	}
	h.log.Info("vouches for a replica whose log is lost", "shard", q.Shard, "box", from.Short(), "term", r.Term, "index", r.End.Index, "err", err)
	return r
}

// leapTerm moves the group to a term that the lost replica never heard of, zero when it is gone; on the loop. Any word
// of a later term ends what was said in earlier ones, and this one asks for nothing else.
func (l *loop) leapTerm(rep *replica, q vouchCall) uint64 {
	g := l.groupOf(rep)
	if g == nil || rep.failure() != nil {
		return 0
	}
	term := later(max(q.Term, g.rn.BasicStatus().GetTerm()))
	g.stepLocal(&pb.Message{
		Type: pb.MsgTransferLeader.Enum(), From: proto.Uint64(uint64(q.Replica)), To: proto.Uint64(uint64(g.id)), Term: proto.Uint64(term),
	})
	g.touch()
	return term
}

// copyEnd offers a copy of the state to which all was applied that the log has, committed or not: there is nobody
// who could have decided otherwise. By the applier.
func (r *replica) copyEnd() (*ownSnapshot, error) {
	path := r.Path + statedir.DotSnapshot + "end"
	if _, err := r.State.Copy(path); err != nil {
		return nil, err
	}
	defer os.Remove(path)
	state, err := kv.Open(path)
	if err != nil {
		return nil, err
	}
	defer state.Close()
	end, err := r.Over(state)
	if err == nil {
		err = end.ApplyTail()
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
	old := r.endCopy
	r.endCopy = s
	r.mu.Unlock()
	if old != nil && old.path != s.path {
		r.withdraw(old)
	}
	r.exchange.Offer(s.ref.Name, s.path)
	return s, nil
}
