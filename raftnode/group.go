package raftnode

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/confstate"
	"redhen/raftnode/storage/raftlog"
)

// raftGroup is the raft group of one replica of this box. It belongs to the Node's
// loop: no other goroutine touches it.
type raftGroup struct {
	*nodeCore
	loop        *raftLoop
	rep         *replica
	shard       ident.ShardID
	id          ident.ReplicaID
	rawNode     *raft.RawNode
	membership  confstate.Membership // as raft has it: every conf change applied so far
	senderBoxes map[ident.ReplicaID]ident.BoxID

	leaderID        ident.ReplicaID
	term            uint64
	leaderlessSince time.Time     // since when no leader is known; zero while one is
	leaderChanged   chan struct{} // closed and renewed when lead changes
	fastElection    fastElection

	memberStatus         membershipStatus
	compareBeforeRemoval bool // it lost its place while no other box led it: its state is compared before it goes
	revivesLostSpace     bool // the circle takes its space for lost: it offers an era

	// replacedVoters is true for a voter whose box holds a newer replica, and false while that box is being asked.
	replacedVoters map[ident.ReplicaID]bool

	eagerCampaignTicks int // ticks in which a fresh shard's first replica asks for votes at once
	asleep             bool
	idleTicks          int // ticks in a row in which there was nothing to do

	confChangeProposed   bool   // a change of membership was proposed and is not in the log yet
	confChangeIndex      uint64 // index of the last one in the log, or above it
	lastIndex            uint64 // index of the last entry given to the log
	indexAtLastHeartbeat uint64 // tail one beat ago
	writeHold            writeHold

	snapshotPhase     snapshotPhase
	deferredAppends   []*pb.Message // storage appends that wait while a snapshot is installed
	snapshotFetch     snapshotFetch // while one is fetched
	snapshotsInFlight map[ident.ReplicaID]time.Time

	chunkProgress      map[ident.ReplicaID]chunkProgress   // at the leader
	comparisons        map[ident.ReplicaID]stateComparison // at the leader
	deferredVotes      map[ident.BoxID]*pb.Message         // that wait for the counts of their boxes
	writeStreak        writeStreak
	pendingReads       map[string]func(index uint64)
	lastLeaderTransfer time.Time
	dirty              bool
}

// writeStreak counts who writes, so that leadership can follow.
type writeStreak struct {
	box   ident.BoxID
	count int
}

// newGroup starts raft over what the replica has on disk.
func (l *raftLoop) newGroup(rep *replica) (*raftGroup, error) {
	g := &raftGroup{
		nodeCore: l.nodeCore, loop: l, rep: rep, shard: rep.Shard, id: rep.ID,
		replacedVoters:    map[ident.ReplicaID]bool{},
		senderBoxes:       map[ident.ReplicaID]ident.BoxID{},
		snapshotsInFlight: map[ident.ReplicaID]time.Time{},
		chunkProgress:     map[ident.ReplicaID]chunkProgress{},
		comparisons:       map[ident.ReplicaID]stateComparison{},
		deferredVotes:     map[ident.BoxID]*pb.Message{},
		pendingReads:      map[string]func(uint64){},
	}
	g.membership = *rep.Members()
	g.leaderlessSince, g.leaderChanged = l.now(), make(chan struct{})
	applied, _ := rep.State.Applied()
	rn, err := raft.NewRawNode(&raft.Config{
		ID:                        uint64(g.id),
		ElectionTick:              raftElectionTicks,
		HeartbeatTick:             raftHeartbeatTicks,
		Storage:                   &startupStorage{rep.Log, applied, g.membership.RaftConf},
		Applied:                   applied,
		AsyncStorageWrites:        true,
		MaxSizePerMsg:             128 << 10,
		MaxCommittedSizePerReady:  1 << 20,
		MaxUncommittedEntriesSize: 4 << 20,
		MaxInflightMsgs:           64,
		MaxInflightBytes:          1 << 20,
		CheckQuorum:               true,
		PreVote:                   true,
		StepDownOnRemoval:         true,
		DisableProposalForwarding: true,
		Logger:                    raftLogger{l.log.With("shard", g.shard, "replica", g.id)},
	})
	if err != nil {
		return nil, fmt.Errorf("start raft of shard %s: %w", g.shard, err)
	}
	g.rawNode = rn
	if g.lastIndex, err = rep.Log.LastIndex(); err != nil {
		return nil, err
	}
	g.confChangeIndex = g.lastIndex // nobody has looked for changes of membership there
	return g, nil
}

// startupStorage is the log as raft must see it at a start: committed at least as
// far as the state has applied, and with the membership of the applied index.
type startupStorage struct {
	*raftlog.Storage
	applied uint64
	conf    *pb.ConfState
}

// InitialState implements raft.Storage.
func (s *startupStorage) InitialState() (*pb.HardState, *pb.ConfState, error) {
	hs, _, err := s.Storage.InitialState()
	if err != nil {
		return nil, nil, err
	}
	if hs == nil {
		hs = &pb.HardState{}
	}
	if hs.GetCommit() < s.applied {
		hs = proto.Clone(hs).(*pb.HardState)
		hs.Commit = proto.Uint64(s.applied)
	}
	return hs, s.conf, nil
}

func (g *raftGroup) isLeader() bool { return g.leaderID == g.id && g.id != 0 }

// leaderBox returns the box of the known leader, empty when none is known.
func (g *raftGroup) leaderBox() ident.BoxID { return g.boxOf(g.leaderID) }

func (g *raftGroup) boxOf(id ident.ReplicaID) ident.BoxID {
	if b, ok := g.membership.BoxByReplica[id]; ok {
		return b
	}
	return g.senderBoxes[id]
}

// wake says that something happened: the group ticks again, and its work is looked at.
func (g *raftGroup) wake() {
	g.dirty = true
	g.idleTicks = 0
	if g.asleep {
		g.asleep = false
		g.log.Debug("shard wakes", "shard", g.shard)
	}
	g.loop.dirtyGroups = append(g.loop.dirtyGroups, g)
}

// markDirty has the group's work looked at without waking it.
func (g *raftGroup) markDirty() {
	g.dirty = true
	g.loop.dirtyGroups = append(g.loop.dirtyGroups, g)
}

// isSuspended reports whether the group takes part in nothing.
func (g *raftGroup) isSuspended() bool {
	return g.memberStatus == statusDiverged || g.rep.failure() != nil
}

func (g *raftGroup) tick() {
	if g.asleep || g.isSuspended() {
		return
	}
	g.rawNode.Tick()
	g.idleTicks++
	g.markDirty()
	g.tickFastElection()
	if g.eagerCampaignTicks > 0 && g.leaderID == 0 {
		g.eagerCampaignTicks--
		if g.eagerCampaignTicks%raftHeartbeatTicks == 0 {
			// Raft itself judges whether this replica can win.
			_ = g.rawNode.Campaign()
		}
	}
}

// step hands raft a message from another box.
func (g *raftGroup) step(from ident.BoxID, m *pb.Message) {
	if g.isSuspended() {
		return
	}
	// mutant: fence off
	if m.GetTo() != uint64(g.id) {
		g.handleOtherReplicaID(ident.ReplicaID(m.GetTo()))
		return
	}
	if err := g.validateMessage(from, m); err != nil {
		g.log.Warn("raft message refused", "shard", g.shard, "box", from.Short(), "type", m.GetType(), "err", err)
		return
	}
	if !g.admitElectionMessage(from, m) || !g.isConsistent(from, m) || g.wouldSplitVote(m) {
		return
	}
	if m.GetType() == pb.MsgSnap {
		g.fetchSnapshot(from, m)
		return
	}
	if m.GetType() != pb.MsgHeartbeat && m.GetType() != pb.MsgHeartbeatResp {
		g.idleTicks = 0
	}
	if m.GetType() != pb.MsgHeartbeatResp {
		g.asleep = false // a late answer to a heartbeat is no news
	}
	g.stepRemote(from, m)
}

var (
	errLocalMessageType = errors.New("not a message between boxes")
	errWrongSender      = errors.New("the replica is another box's")
)

// validateMessage checks that a message is one that boxes send each other, and that it comes
// from the box of the replica that it names. Everything else raft takes for its own
// disk's word, or for a proposal that nobody judged.
func (g *raftGroup) validateMessage(from ident.BoxID, m *pb.Message) error {
	switch m.GetType() {
	case pb.MsgApp, pb.MsgAppResp, pb.MsgVote, pb.MsgVoteResp, pb.MsgPreVote, pb.MsgPreVoteResp, pb.MsgSnap,
		pb.MsgHeartbeat, pb.MsgHeartbeatResp, pb.MsgTimeoutNow, pb.MsgReadIndex, pb.MsgReadIndexResp:
	default:
		return errLocalMessageType
	}
	id := ident.ReplicaID(m.GetFrom())
	if id == 0 || id == g.id || raft.IsLocalMsgTarget(m.GetFrom()) {
		return errWrongSender
	}
	if box := g.boxOf(id); box != "" {
		if box != from {
			return errWrongSender
		}
		return nil
	}
	if len(g.senderBoxes) >= confstate.MaxReplicas {
		clear(g.senderBoxes) // of replicas that are long members, or gone
	}
	g.senderBoxes[id] = from
	return nil
}

// stepRemote hands raft what another box sent. Where raft sees that it cannot be
// true, it panics; that must stop this shard alone. A log here that cannot be read
// stops the box, which finds the damage at its next start. One that ends before what
// its leader knows to be promised here costs the replica its number.
func (g *raftGroup) stepRemote(from ident.BoxID, m *pb.Message) {
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		if err, ok := r.(error); ok && errors.Is(err, raftlog.ErrDamaged) {
			panic(r)
		}
		if last, err := g.rep.Log.LastIndex(); err == nil && m.GetType() == pb.MsgHeartbeat && m.GetCommit() > last {
			g.log.Error("the log ends before what it promised", "shard", g.shard, "last", last, "promised", m.GetCommit())
			g.hooks.onLogLost(g)
			return
		}
		g.rep.fail(fmt.Errorf("raft could not take a message of %s: %v", from.Short(), r))
	}()
	g.stepLocal(m)
}

func (g *raftGroup) stepLocal(m *pb.Message) {
	// Step's errors say that a message came late or from a stranger: no news.
	_ = g.rawNode.Step(m)
	g.markDirty()
}

// processReady carries out what raft asks for.
func (g *raftGroup) processReady() {
	g.dirty = false
	if g.rep.failure() != nil || g.loop.groups[g.shard] != g { // given up: the log may be another replica's by now
		return
	}
	for g.rawNode.HasReady() {
		rd := g.rawNode.Ready()
		if rd.SoftState != nil {
			g.setLeader(ident.ReplicaID(rd.SoftState.Lead))
		}
		for _, rs := range rd.ReadStates {
			g.onReadIndex(string(rs.RequestCtx), rs.Index)
		}
		for _, m := range rd.Messages {
			switch m.GetTo() {
			case raft.LocalAppendThread:
				g.handleAppend(m)
			case raft.LocalApplyThread:
				g.rep.enqueueApply(m)
			default:
				g.send(m)
			}
		}
	}
	g.confChangeProposed = false // if raft took it, trackAppended has seen it
	g.term = g.rawNode.BasicStatus().GetTerm()
	g.rep.publishStatus(g)
}

func (g *raftGroup) setLeader(id ident.ReplicaID) {
	if id == g.leaderID {
		return
	}
	g.leaderID = id
	g.writeStreak = writeStreak{}
	clear(g.chunkProgress)
	clear(g.comparisons)
	g.indexAtLastHeartbeat, g.writeHold = g.lastIndex, writeHold{}
	if id == 0 {
		g.leaderlessSince = g.now()
	} else {
		g.leaderlessSince, g.fastElection = time.Time{}, fastElection{}
	}
	g.log.Info("leader", "shard", g.shard, "replica", id, "box", g.boxOf(id).Short(), "term", g.rawNode.BasicStatus().GetTerm())
	moved := g.leaderChanged
	g.leaderChanged = make(chan struct{})
	g.rep.publishStatus(g)
	close(moved)
	g.rep.notifyChanged()
}

// handleAppend makes raft's log write durable, in order; its answers go out after.
func (g *raftGroup) handleAppend(m *pb.Message) {
	g.reproposeDroppedWrites(m)
	g.trackAppended(m.GetEntries())
	switch {
	case g.snapshotPhase == snapshotInstalling:
		g.deferredAppends = append(g.deferredAppends, m)
	case !raft.IsEmptySnap(m.GetSnapshot()):
		transition(&g.snapshotPhase, snapshotInstalling)
		g.rep.enqueueSnapshotInstall(m.GetSnapshot(), func(err error) { g.onSnapshotInstalled(m, err) })
	default:
		g.writeToLog(m)
	}
}

// onSnapshotInstalled goes on after a snapshot's state is in place: first the state file,
// then the log record, then raft's answer.
func (g *raftGroup) onSnapshotInstalled(m *pb.Message, err error) {
	if g.loop.groups[g.shard] != g {
		return
	}
	if err != nil {
		g.rep.fail(fmt.Errorf("install snapshot: %w", err))
		return
	}
	g.membership = *g.rep.Members()
	transition(&g.snapshotPhase, snapshotNone)
	g.writeToLog(m)
	held := g.deferredAppends
	g.deferredAppends = nil
	for _, h := range held {
		g.handleAppend(h)
	}
	g.markDirty()
}

func (g *raftGroup) writeToLog(m *pb.Message) {
	w := raftlog.Write{Shard: g.shard, Entries: m.GetEntries()}
	if m.Term != nil {
		w.HardState = &pb.HardState{Term: m.Term, Vote: m.Vote, Commit: m.Commit}
	}
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		w.Snapshot = s.GetMetadata()
	}
	w.Done = func(err error) {
		g.loopQueue.put(func() {
			g.loop.logWatchdog.writeFinished(g.now())
			if err != nil {
				g.loop.stopWith(fmt.Errorf("raft log: %w", err))
				return
			}
			if w.Snapshot != nil {
				if err := g.rep.FinishLogReset(); err != nil {
					g.log.Warn("end of log reset", "shard", g.shard, "err", err)
				}
			}
			g.deliverResponses(m.GetResponses())
		})
	}
	g.loop.logWatchdog.writeStarted(g.now())
	g.cfg.RaftLog.Submit(w)
}

// deliverResponses sends the messages that had to wait for a storage write.
func (g *raftGroup) deliverResponses(ms []*pb.Message) {
	if g.rep.failure() != nil || g.loop.groups[g.shard] != g {
		return
	}
	for _, m := range ms {
		if m.GetTo() == uint64(g.id) {
			g.stepLocal(m)
		} else {
			g.send(m)
		}
	}
	g.markDirty()
}

func (g *raftGroup) send(m *pb.Message) {
	to := ident.ReplicaID(m.GetTo())
	box := g.boxOf(to)
	if box == "" || g.isSuspended() || g.awaitsRollbackCheck(box) {
		return
	}
	if m.GetType() == pb.MsgSnap {
		g.snapshotsInFlight[to] = g.now()
		g.log.Info("sending snapshot", "shard", g.shard, "replica", to, "index", m.GetSnapshot().GetMetadata().GetIndex())
	}
	if g.loop.departed.shouldWithhold(box, g.shard, m) {
		return // as if the line had lost it
	}
	g.attachFingerprint(m)
	b, err := proto.Marshal(m)
	if err != nil {
		g.rep.fail(fmt.Errorf("encode raft message: %w", err))
		return
	}
	g.loop.enqueueMessage(box, func(f *frame) { f.Raft = append(f.Raft, raftMessage{g.shard, b}) }, len(b))
}

// onApplied is told by the applier: these entries are in the state, these conf
// changes among them, in order; then raft's own answers.
func (g *raftGroup) onApplied(changes []*pb.ConfChangeV2, index uint64, responses []*pb.Message) {
	if g.loop.groups[g.shard] != g {
		return
	}
	if g.snapshotPhase == snapshotInstalling {
		changes = nil // raft has the membership of the snapshot, which is newer
	}
	for _, cc := range changes {
		g.rawNode.ApplyConfChange(cc)
	}
	if len(changes) > 0 {
		g.membership = *g.rep.Members()
		g.log.Info("members changed", "shard", g.shard, "index", index, "members", g.membership.String())
		g.wake()
	}
	g.deliverResponses(responses)
}

// isIdle reports whether every live replica of the group has everything and they
// are a quorum, so that a leader may put it to sleep. A box that comes back wakes it
// again. A leader without a quorum must stay awake: it has to find out and step down.
func (g *raftGroup) isIdle() bool {
	st := g.rawNode.Status()
	last, err := g.rep.Log.LastIndex()
	if err != nil || st.GetCommit() != last || st.Applied != last || g.snapshotPhase == snapshotInstalling || len(g.snapshotsInFlight) > 0 || len(g.pendingReads) > 0 {
		return false
	}
	var live []ident.ReplicaID
	for id, pr := range st.Progress {
		r := ident.ReplicaID(id)
		switch {
		case r != g.id && !g.loop.heartbeats.isOnline(g.boxOf(r)):
		case pr.Match != last:
			return false
		default:
			live = append(live, r)
		}
	}
	return !g.membership.IsJoint() && g.membership.IsMajority(live)
}

// sleepIfIdle puts an idle group that this replica leads to sleep, and tells the others.
func (g *raftGroup) sleepIfIdle() {
	if g.asleep || !g.isLeader() || g.idleTicks < idleTicksBeforeSleep || !g.isIdle() {
		return
	}
	last, _ := g.rep.Log.LastIndex()
	for id, box := range g.membership.BoxByReplica {
		if id != g.id {
			s := sleepMessage{g.shard, id, g.id, g.term, last}
			g.loop.enqueueMessage(box, func(f *frame) { f.Sleep = append(f.Sleep, s) }, 64)
		}
	}
	g.asleep = true
	g.log.Debug("shard sleeps", "shard", g.shard, "term", g.term, "index", last)
}

// handleSleep obeys a leader's sleep when this replica agrees in every number.
func (g *raftGroup) handleSleep(s sleepMessage) {
	last, err := g.rep.Log.LastIndex()
	st := g.rawNode.BasicStatus()
	if err != nil || s.To != g.id || s.Leader != g.leaderID || s.Term != st.GetTerm() ||
		s.Index != last || st.GetCommit() != last || st.Applied != last || g.snapshotPhase == snapshotInstalling {
		return // stays awake: the digest of the next beats will tell the leader
	}
	g.asleep = true
}
