package raftlog

import (
	"bytes"
	"io"
	"log"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/cryptotest"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
	"redhen/raftnode/storage/vfs/vfstest"
)

const testShard ident.ShardID = 5

// testRaftNode is one raft node with asynchronous storage writes over a log of its own.
type testRaftNode struct {
	t               *testing.T
	id              uint64
	disk            *vfstest.Disk
	log             *Log
	rawNode         *raft.RawNode
	cluster         *testCluster
	appliedCommands [][]byte // what the state machine got, kept over crashes as a durable one would be
	appliedIndex    uint64
}

type testCluster struct {
	rng          *rand.Rand
	nodes        []*testRaftNode
	messageQueue []*raftpb.Message
}

func (m *testRaftNode) start() {
	m.t.Helper()
	cfg := testConfig(m.disk)
	m.log = mustOpen(m.t, cfg)
	s := m.log.ShardStorage(testShard)
	s.SetConfState(&raftpb.ConfState{Voters: []uint64{1, 2, 3}})
	s.RaiseCommitIndex(m.appliedIndex)
	raw, err := raft.NewRawNode(&raft.Config{
		ID: m.id, ElectionTick: 10, HeartbeatTick: 1, Storage: s, Applied: m.appliedIndex, AsyncStorageWrites: true,
		MaxSizePerMsg: 1000, MaxInflightMsgs: 8, PreVote: true, CheckQuorum: true,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	must(m.t, err)
	m.rawNode = raw
}

// crashAndRestart loses the power, then starts again.
func (m *testRaftNode) crashAndRestart() {
	m.disk.Restart()
	m.log.Close()
	m.start()
}

// processReady handles all that raft wants. The power may fail in any write.
func (m *testRaftNode) processReady() {
	for m.rawNode.HasReady() {
		for _, msg := range m.rawNode.Ready().Messages {
			switch msg.GetTo() {
			case raft.LocalAppendThread:
				if !m.handleAppend(msg) {
					m.crashAndRestart()
					return
				}
			case raft.LocalApplyThread:
				m.handleApply(msg)
			default:
				m.cluster.messageQueue = append(m.cluster.messageQueue, msg)
			}
		}
	}
}

func (m *testRaftNode) handleAppend(msg *raftpb.Message) bool {
	w := Write{Shard: testShard, Entries: msg.GetEntries()}
	if msg.Term != nil || msg.Vote != nil || msg.Commit != nil {
		if h := makeHardState(msg.GetTerm(), msg.GetVote(), msg.GetCommit()); !raft.IsEmptyHardState(h) {
			w.HardState = h
		}
	}
	if m.log.commitBatch([]Write{w}) != nil {
		return false
	}
	m.deliverResponses(msg.GetResponses())
	return true
}

func (m *testRaftNode) handleApply(msg *raftpb.Message) {
	for _, e := range msg.GetEntries() {
		if e.GetIndex() != m.appliedIndex+1 {
			m.t.Fatalf("member %d applies %d after %d", m.id, e.GetIndex(), m.appliedIndex)
		}
		m.appliedIndex = e.GetIndex()
		if len(e.GetData()) > 0 {
			m.appliedCommands = append(m.appliedCommands, e.GetData())
		}
	}
	m.deliverResponses(msg.GetResponses())
	slowest := slices.MinFunc(m.cluster.nodes, func(a, b *testRaftNode) int { return int(a.appliedIndex) - int(b.appliedIndex) }).appliedIndex
	if slowest > 8 && m.cluster.rng.IntN(4) == 0 {
		must(m.t, m.log.Compact(testShard, slowest-4)) // nobody needs a snapshot
	}
}

func (m *testRaftNode) deliverResponses(responses []*raftpb.Message) {
	for _, r := range responses {
		if r.GetTo() == m.id {
			must(m.t, m.rawNode.Step(r))
		} else {
			m.cluster.messageQueue = append(m.cluster.messageQueue, r)
		}
	}
}

// TestLog_RaftClusterSurvivesPowerCuts lets real raft nodes lose their power at any operation of their logs and their messages at
// random: all apply the same, and nothing that anybody applied is ever taken back.
func TestLog_RaftClusterSurvivesPowerCuts(t *testing.T) {
	for seed := range seedCount(4) {
		cryptotest.SetGlobalRandom(t, seed) // raft draws its timeouts
		cluster := &testCluster{rng: rand.New(rand.NewPCG(seed, 3))}
		for id := range uint64(3) {
			m := &testRaftNode{t: t, id: id + 1, disk: vfstest.New(seed*3 + id), cluster: cluster}
			cluster.nodes = append(cluster.nodes, m)
			m.start()
		}
		for step := range 6000 {
			cluster.runRandomStep(step < 2600)
		}
		longest := slices.MaxFunc(cluster.nodes, func(a, b *testRaftNode) int { return len(a.appliedCommands) - len(b.appliedCommands) })
		for _, m := range cluster.nodes {
			for i, b := range m.appliedCommands {
				if !bytes.Equal(b, longest.appliedCommands[i]) {
					t.Fatalf("seed %d: member %d applied %q at %d, another %q", seed, m.id, b, i, longest.appliedCommands[i])
				}
			}
			if len(m.appliedCommands) != len(longest.appliedCommands) {
				t.Errorf("seed %d: member %d applied %d of %d", seed, m.id, len(m.appliedCommands), len(longest.appliedCommands))
			}
		}
		if len(longest.appliedCommands) < 20 {
			t.Errorf("seed %d: only %d entries applied", seed, len(longest.appliedCommands))
		}
	}
}

func (n *testCluster) runRandomStep(withFaults bool) {
	m := n.nodes[n.rng.IntN(3)]
	switch k := n.rng.IntN(100); {
	case k < 30:
		m.rawNode.Tick()
	case k < 60 && withFaults:
		_ = m.rawNode.Propose(slices.Repeat([]byte{byte(n.rng.Uint32())}, 1+n.rng.IntN(300))) // refused without a leader
	case k < 61 && withFaults:
		m.disk.CutPowerAt(1 + n.rng.IntN(6))
	case k < 62 && withFaults:
		m.crashAndRestart()
	}
	m.processReady()
	for range n.rng.IntN(6) {
		n.deliverRandomMessage(withFaults)
	}
}

// deliverRandomMessage delivers one message, any one.
func (n *testCluster) deliverRandomMessage(withFaults bool) {
	if len(n.messageQueue) == 0 {
		return
	}
	i := n.rng.IntN(len(n.messageQueue))
	msg := n.messageQueue[i]
	n.messageQueue = slices.Delete(n.messageQueue, i, i+1)
	if withFaults && n.rng.IntN(20) == 0 {
		return
	}
	to := n.nodes[msg.GetTo()-1]
	_ = to.rawNode.Step(proto.Clone(msg).(*raftpb.Message)) // a message from the past may be refused
	to.processReady()
}
