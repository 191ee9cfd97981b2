package confstate

import (
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// newTestMembership builds a membership from lists of replica IDs. Replica n runs on box n.
func newTestMembership(voters, outgoing, learners []uint64) Membership {
	m := EmptyMembership()
	m.RaftConf = &pb.ConfState{Voters: voters, VotersOutgoing: outgoing, Learners: learners}
	for _, ids := range [][]uint64{voters, outgoing, learners} {
		for _, id := range ids {
			m.BoxByReplica[ident.ReplicaID(id)] = testBoxID(id)
		}
	}
	return m
}

func testBoxID(id uint64) ident.BoxID { return ident.BoxID(strings.Repeat("x", int(id))) }

func TestIsMajority_RequiresBothHalvesOfJointConfig(t *testing.T) {
	type ids = []ident.ReplicaID
	tests := []struct {
		voters, outgoing []uint64
		holders          ids
		want             bool
	}{
		{[]uint64{1}, nil, ids{1}, true},
		{[]uint64{1}, nil, nil, false},
		{[]uint64{1, 2}, nil, ids{1}, false},
		{[]uint64{1, 2}, nil, ids{1, 2}, true},
		{[]uint64{1, 2, 3}, nil, ids{1, 3}, true},
		{[]uint64{1, 2, 3}, nil, ids{1, 4, 5}, false},
		{[]uint64{1, 2, 3}, nil, ids{1, 1, 1}, false},
		{[]uint64{2, 3, 4}, []uint64{1, 2, 3}, ids{2, 3}, true},
		{[]uint64{2, 3, 4}, []uint64{1, 2, 3}, ids{3, 4}, false},
		{[]uint64{2, 3, 4}, []uint64{1, 2, 3}, ids{1, 2}, false},
		{[]uint64{2, 3, 4}, []uint64{1, 2, 3}, ids{1, 2, 4}, true},
		{[]uint64{1, 2, 3, 4, 5}, nil, ids{1, 2}, false},
	}
	for _, tt := range tests {
		if got := newTestMembership(tt.voters, tt.outgoing, nil).IsMajority(tt.holders); got != tt.want {
			t.Errorf("voters %v, outgoing %v held by %v: got %v, want %v", tt.voters, tt.outgoing, tt.holders, got, tt.want)
		}
		isHolder := func(box ident.BoxID) bool { return slices.Contains(tt.holders, ident.ReplicaID(len(box))) }
		if got := newTestMembership(tt.voters, tt.outgoing, nil).HasMajorityOn(isHolder); got != tt.want {
			t.Errorf("voters %v, outgoing %v on boxes %v: got %v, want %v", tt.voters, tt.outgoing, tt.holders, got, tt.want)
		}
	}
}

func TestMinQuorumHouses_UsesWorstCaseMajority(t *testing.T) {
	tests := []struct {
		voters, outgoing []uint64
		houses           string // one letter per replica: the house of replica 1, 2, …
		want             int
	}{
		{[]uint64{1}, nil, "A", 1},
		{[]uint64{1, 2}, nil, "AB", 2},
		{[]uint64{1, 2}, nil, "AA", 1},
		{[]uint64{1, 2, 3}, nil, "ABC", 2},
		{[]uint64{1, 2, 3}, nil, "AAB", 1}, // the two voters in house A are a majority
		{[]uint64{1, 2, 3, 4, 5}, nil, "ABCDE", 3},
		{[]uint64{1, 2, 3, 4, 5}, nil, "AABBC", 2},
		{[]uint64{1, 2}, []uint64{1}, "AB", 2},
		{[]uint64{1}, []uint64{1, 2}, "AB", 2},
	}
	for _, tt := range tests {
		house := func(b ident.BoxID) ident.HouseID { return ident.HouseID(tt.houses[len(b)-1:][:1]) }
		if got := newTestMembership(tt.voters, tt.outgoing, nil).MinHousesInQuorum(house); got != tt.want {
			t.Errorf("voters %v, outgoing %v in houses %s: got %d, want %d", tt.voters, tt.outgoing, tt.houses, got, tt.want)
		}
	}
}

func TestApplyChange_MatchesRaft(t *testing.T) {
	m := newTestMembership([]uint64{1}, nil, nil)
	step := func(box map[ident.ReplicaID]ident.BoxID, parts ...*pb.ConfChangeSingle) {
		t.Helper()
		cc := &pb.ConfChangeV2{Changes: parts}
		if box != nil {
			cc.Context = wire.MustMarshal(box)
		}
		next, err := m.ApplyChange(cc, 10)
		if err != nil {
			t.Fatal(err)
		}
		m = next
	}
	step(map[ident.ReplicaID]ident.BoxID{2: testBoxID(2)}, newConfChange(pb.ConfChangeAddLearnerNode, 2))
	if m.IsVoter(2) || !m.HasReplica(2) || m.ReplicaOnBox(testBoxID(2)) != 2 {
		t.Errorf("after adding a learner: %v", m)
	}
	step(nil, newConfChange(pb.ConfChangeAddNode, 2))
	step(map[ident.ReplicaID]ident.BoxID{3: testBoxID(3)}, newConfChange(pb.ConfChangeAddLearnerNode, 3))
	step(nil, newConfChange(pb.ConfChangeAddNode, 3), newConfChange(pb.ConfChangeRemoveNode, 1))
	if !m.IsJoint() || !m.IsVoter(3) || !m.IsIncomingOrOutgoingVoter(1) || m.IsVoter(1) {
		t.Errorf("in the middle of a swap: %v", m.RaftConf)
	}
	step(nil)
	if m.IsJoint() || m.HasReplica(1) || m.BoxByReplica[1] != "" || len(m.Voters()) != 2 {
		t.Errorf("after the swap: %v", m)
	}
	if _, err := m.ApplyChange(&pb.ConfChangeV2{Context: []byte{0xff}}, 11); err == nil {
		t.Error("a context that is no map of boxes was taken")
	}
}

func TestMembership_EncodingIsDeterministic(t *testing.T) {
	m := newTestMembership([]uint64{3, 1, 2}, []uint64{1, 2}, []uint64{4, 5})
	var hashes [2][32]byte
	for i := range hashes {
		layer := kv.NewLayer(kv.EmptyReader{})
		if err := m.Write(layer); err != nil {
			t.Fatal(err)
		}
		hashes[i] = kv.HashState(layer)
		back, err := ReadMembership(layer)
		if err != nil || back.String() != m.String() || !back.IsJoint() {
			t.Errorf("read back: %v, %v; want %v", back, err, m)
		}
	}
	if hashes[0] != hashes[1] {
		t.Error("one membership has two encodings")
	}
}

func newConfChange(t pb.ConfChangeType, id ident.ReplicaID) *pb.ConfChangeSingle {
	return &pb.ConfChangeSingle{Type: t.Enum(), NodeId: new(uint64(id))}
}
