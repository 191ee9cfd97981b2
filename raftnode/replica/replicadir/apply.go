package replicadir

import (
	"cmp"
	"context"
	"errors"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/fsm/entry"
	"redhen/raftnode/storage/kv"
)

// Apply applies the next entry, and returns the change of membership or the result that it brought, if any.
func (r *Replica) Apply(e *pb.Entry) (cc *pb.ConfChangeV2, res entry.Result, err error) {
	switch e.GetType() {
	case pb.EntryConfChange, pb.EntryConfChangeV2:
		cc, err = r.applyConf(e)
		return cc, res, err
	}
	if len(e.GetData()) == 0 { // a new leader's first entry
		return nil, res, r.State.Apply(e.GetIndex(), e.GetTerm(), func(kv.Writer) error { return nil })
	}
	body, err := entry.Decode(e.GetData())
	if err != nil {
		return nil, res, err
	}
	err = r.State.Apply(e.GetIndex(), e.GetTerm(), func(tx kv.Writer) (err error) {
		res, err = r.Applier.Apply(tx, r.Shard, r.Members(), e.GetIndex(), body)
		return err
	})
	return nil, res, err
}

func (r *Replica) applyConf(e *pb.Entry) (*pb.ConfChangeV2, error) {
	cc, err := confstate.ChangeOf(e)
	if err != nil {
		return nil, err
	}
	next, err := r.Members().After(cc, e.GetIndex())
	if err != nil {
		return nil, err
	}
	if err := r.State.Apply(e.GetIndex(), e.GetTerm(), next.Write); err != nil {
		return nil, err
	}
	r.members.Store(&next)
	return cc, nil
}

// ApplyTail applies all that stands in the log, committed or not. Nobody is told: what the
// log has may be in one house alone, while its members say two. Whoever waits asks again.
func (r *Replica) ApplyTail() error {
	return r.Tail(func(e *pb.Entry) error {
		_, _, err := r.Apply(e)
		return err
	})
}

// Replay is a kv.Replay with this replica's log. It ends with ctx.
func (r *Replica) Replay(ctx context.Context, second *kv.Store, upTo uint64) error {
	o, err := r.Over(second)
	if err != nil {
		return err
	}
	if !r.logHas(o.StateEnd()) {
		return errors.New("the log does not go on behind the second copy")
	}
	return o.Tail(func(e *pb.Entry) (err error) {
		if e.GetIndex() <= upTo {
			_, _, err = o.Apply(e)
		}
		return cmp.Or(err, ctx.Err())
	})
}

// Overrule applies an entry that stands in no log. It sets the membership, and does whatever also does.
func (r *Replica) Overrule(at entry.Position, m confstate.Set, also func(kv.Writer) error) error {
	err := r.State.Apply(at.Index, at.Term, func(tx kv.Writer) error {
		if err := m.Write(tx); err != nil {
			return err
		}
		return also(tx)
	})
	if err == nil {
		r.members.Store(&m)
	}
	return err
}
