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

// DecodeConfChange returns the change of membership that an entry brings, nil for any other entry.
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

// ApplyChange returns the membership after a conf change whose context names the boxes
// of replicas that it adds. It is what raft itself computes (confchange.Changer).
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
