package confstate

import (
	"fmt"
	"maps"

	"go.etcd.io/raft/v3/confchange"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
	"redhen/provision/wire"
)

// DecodeConfChange decodes the membership change in a Raft log entry. It returns nil if the entry
// is not a configuration change.
func DecodeConfChange(e *pb.Entry) (*pb.ConfChangeV2, error) {
	cc, v1 := &pb.ConfChangeV2{}, &pb.ConfChange{}
	var err error
	switch e.GetType() {
	case pb.EntryConfChange:
		err = proto.Unmarshal(e.GetData(), v1)
		cc = v1.AsV2()
	case pb.EntryConfChangeV2:
		err = proto.Unmarshal(e.GetData(), cc)
	default:
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("conf change: %w", err)
	}
	return cc, nil
}

// ApplyChange returns the membership that results from a configuration change. The context of the
// change maps each added replica to its box. The result matches what Raft itself computes with
// confchange.Changer.
func (m Membership) ApplyChange(cc *pb.ConfChangeV2, index uint64) (Membership, error) {
	var added map[ident.ReplicaID]ident.BoxID
	if len(cc.GetContext()) > 0 {
		if err := wire.Unmarshal(cc.GetContext(), &added); err != nil {
			return m, fmt.Errorf("conf change context: %w", err)
		}
	}
	conf, err := nextConfState(m.RaftConf, cc, index)
	if err != nil {
		return m, err
	}
	next := Membership{RaftConf: conf, BoxByReplica: maps.Clone(m.BoxByReplica), Era: m.Era}
	maps.Copy(next.BoxByReplica, added)
	maps.DeleteFunc(next.BoxByReplica, func(id ident.ReplicaID, _ ident.BoxID) bool { return !next.HasReplica(id) })
	return next, nil
}

// nextConfState applies cc to conf with Raft's own algorithm and returns the resulting
// configuration.
func nextConfState(conf *pb.ConfState, cc *pb.ConfChangeV2, index uint64) (*pb.ConfState, error) {
	chg := confchange.Changer{Tracker: tracker.MakeProgressTracker(1, 0), LastIndex: index}
	cfg, progress, err := confchange.Restore(chg, conf)
	if err != nil {
		return nil, fmt.Errorf("restore membership: %w", err)
	}
	chg.Tracker.Config, chg.Tracker.Progress = cfg, progress
	if cc.LeaveJoint() {
		cfg, _, err = chg.LeaveJoint()
	} else if auto, joint := cc.EnterJoint(); joint {
		cfg, _, err = chg.EnterJoint(auto, cc.GetChanges()...)
	} else {
		cfg, _, err = chg.Simple(cc.GetChanges()...)
	}
	if err != nil {
		return nil, fmt.Errorf("change membership: %w", err)
	}
	chg.Tracker.Config = cfg
	return chg.Tracker.ConfState(), nil
}
