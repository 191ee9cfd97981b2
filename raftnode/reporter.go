package raftnode

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"redhen/provision/ident"
	"redhen/raftnode/network/peer"
	"redhen/raftnode/network/watermark"
)

// statusCollector collects the [Status] of this box and of the other boxes.
type statusCollector struct {
	peerTracker          *peer.Tracker
	rpc                  peer.RPC
	watermarkTracker     *watermark.Tracker
	replicas             *replicaSet
	circleReader         *circleReader
	quotaEnforcer        *quotaEnforcer
	healthTracker        *healthTracker
	loopQueue            *workQueue
	loop                 *raftLoop
	spaces               *spaceRegistry
	backlogReporter      *backlogReporter
	branchMerger         *branchMerger
	maintenance          *maintenanceRunner
	peerShardStatusCache shardStatusCache
}

// serviceStatus is the RPC service through which boxes report the status of their shards to each
// other.
const serviceStatus = "redhen/status/1"

const peerStatusRequestTimeout = 2 * time.Second

// Status implements [Node.Status].
func (c *statusCollector) Status(ctx context.Context) (Status, error) {
	st, err := callOnQueue(ctx, c.loopQueue, func() (Status, error) { return c.loop.status(), nil })
	if err != nil {
		return Status{}, err
	}
	st.ChunkCount, st.ChunkBytes = c.maintenance.chunkUsage(ctx)
	st.Maintenance = c.maintenance.status()
	shards, replicas := shardStatusList(st.Shards), c.replicas.all()
	c.addSpaceStatus(&shards, replicas)
	c.addRollbackStatus(shards, replicas)
	st.Shards = shards
	c.quotaEnforcer.addQuotaUsageToStatus(&st)
	st.SpacesToHandOver = c.loop.core.spacesToHandOver()
	c.backlogReporter.refresh()
	st.Backlogs = c.backlogReporter.core.backlogs.Open()
	return st, nil
}

// shardStatusList is sorted by shard.
type shardStatusList []ShardStatus

// search returns the index at which the list has a shard, or would have it.
func (l shardStatusList) search(id ident.ShardID) int {
	return sort.Search(len(l), func(i int) bool { return l[i].Shard >= id })
}

// find returns the status of a shard, or nil.
func (l shardStatusList) find(id ident.ShardID) *ShardStatus {
	if i := l.search(id); i < len(l) && l[i].Shard == id {
		return &l[i]
	}
	return nil
}

// ensure returns the status of a shard, which it adds if necessary. The pointer is valid until the next
// call.
func (l *shardStatusList) ensure(id ident.ShardID) *ShardStatus {
	if l.find(id) == nil {
		*l = slices.Insert(*l, l.search(id), ShardStatus{Shard: id})
	}
	return l.find(id)
}

// status returns what the Raft loop knows about the boxes and the shards.
func (l *raftLoop) status() Status {
	st := Status{Box: l.core.cfg.Box, Time: l.core.now().UnixMilli()}
	for _, box := range l.core.peerTracker.OtherMembers() {
		st.OtherBoxes = append(st.OtherBoxes, l.heartbeatTracker.status(box))
	}
	st.Shards = slices.Grow(st.Shards, len(l.groups))
	for _, shard := range slices.Sorted(maps.Keys(l.groups)) {
		st.Shards = append(st.Shards, l.groups[shard].status())
	}
	return st
}

func (t *heartbeatTracker) status(box ident.BoxID) BoxStatus {
	st := BoxStatus{Box: box, Online: t.isOnline(box)}
	if p := t.peerStates[box]; p != nil {
		if !p.lastSeen.IsZero() {
			st.LastSeen = p.lastSeen.UnixMilli()
		}
		if st.Online {
			st.OnlineSince, st.RTTMicros = p.onlineSince.UnixMilli(), p.rtt.Microseconds()
		}
	}
	return st
}

func (g *raftGroup) status() ShardStatus {
	st := ShardStatus{
		Shard: g.shard, LocalReplicaID: g.id, LeaderBox: g.leaderBox(), IsLeader: g.isLeader(), IsRaftGroupAsleep: g.isAsleep, Term: g.term,
		AppliedIndex: g.localReplica.AppliedIndex(), Partitioned: g.localReplica.isPartitioned(),
		HasMissingChunks: g.loop.mayMissChunks(g.core.cfg.Box, g.shard),
		HasLostChunks:    g.localReplica.missingChunks.hasLostContents(),
	}
	if backlog := g.localReplica.missingChunks.archiveBacklog(); backlog.Files > 0 {
		st.ArchiveBacklogBytes = backlog.Bytes
		st.IsArchiveUnreachable = backlog.IsUnreachable()
	}
	if err := g.localReplica.failure(); err != nil {
		st.FailureReason, st.FailureCode = err.Error(), failureCodeOf(err)
	}
	st.Members = slices.Grow(st.Members, len(g.membership.BoxByReplica))
	for id, box := range g.membership.BoxByReplica {
		m := MemberStatus{ReplicaID: id, Box: box, IsVoter: g.membership.IsVoter(id), Online: g.loop.heartbeatTracker.isResponsive(box)}
		st.Members = append(st.Members, m)
	}
	slices.SortFunc(st.Members, func(a, b MemberStatus) int { return cmp.Compare(a.ReplicaID, b.ReplicaID) })
	if st.IsLeader && g.rawNode.BasicStatus().RaftState == raft.StateLeader {
		g.addProgress(st.Members)
	}
	return st
}

// addProgress adds to members what the leader knows of their data.
func (g *raftGroup) addProgress(members []MemberStatus) {
	last, _ := g.localReplica.RaftLog.LastIndex()
	g.rawNode.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		i := slices.IndexFunc(members, func(m MemberStatus) bool { return uint64(m.ReplicaID) == id })
		if i < 0 {
			return
		}
		m := &members[i]
		m.ProgressKnown, m.HasMissingChunks = g.isStateVerified(m.ReplicaID), g.loop.mayMissChunks(m.Box, g.shard)
		m.EntriesBehind = last - min(last, pr.Match)
		m.IsKeepingUp = !m.IsComplete() && g.isKeepingUp(*m, pr.Match)
	})
}

// addSpaceStatus adds to shards the status of pending writes, repairs and errors. It must run
// outside the Raft loop, which must not block, because a [Space] may be locked while its journal is
// being opened.
func (c *statusCollector) addSpaceStatus(shards *shardStatusList, replicas map[ident.ShardID]*replica) {
	for shard, rep := range replicas {
		if shards.find(shard) == nil { // the replica is being repaired
			err := rep.failure()
			*shards.ensure(shard) = ShardStatus{Shard: shard, LocalReplicaID: rep.ID, HasMissingChunks: true, FailureReason: fmt.Sprint(err), FailureCode: failureCodeOf(err)}
		}
	}
	shardErrors, repairs, quarantined := c.healthTracker.report()
	for id, s := range c.spaces.all() {
		out := s.outbox.Status()
		if out.PendingWriteCount+out.DeletedFileWriteCount > 0 {
			shards.ensure(id)
		}
		if sh := shards.find(id); sh != nil {
			sh.DeletedFileWriteCount = out.DeletedFileWriteCount
			sh.JournaledCountByAuthor = out.JournaledCountByAuthor
			sh.PendingWriteCount, sh.JournaledWriteCount, sh.JournalRepaired, sh.UnsentFileNames = out.PendingWriteCount, out.JournaledWriteCount, out.JournalRepaired, out.JournaledFileNames
		}
	}
	for id, m := range repairs {
		if sh := shards.find(id); sh != nil {
			sh.RepairCount, sh.StateRepairCount, sh.LogRepairCount, sh.LossyLogRepairCount = m.chunks+m.states+m.logs, m.states, m.logs, m.salvagedLogs
		}
	}
	for id, err := range shardErrors {
		sh := shards.ensure(id)
		sh.HousekeepingError, sh.HousekeepingCode = err.Error(), failureCodeOf(err)
	}
	for _, d := range quarantined {
		shards.ensure(d.Space).QuarantinedJournalName = d.FileName
	}
}

// addRollbackStatus records in shards which replicas are affected by a disk that lost acknowledged
// writes. It does nothing below format level 2.
func (c *statusCollector) addRollbackStatus(shards shardStatusList, replicas map[ident.ShardID]*replica) {
	if !c.watermarkTracker.IsEnabled() {
		return
	}
	_, repairs, _ := c.healthTracker.report()
	branches := c.branchMerger.unmergedBranches()
	for i := range shards {
		sh := &shards[i]
		shard, rep := sh.Shard, replicas[sh.Shard]
		if rep == nil {
			continue
		}
		f, rolledBack := c.watermarkTracker.RollbackOf(shard, rep.ID)
		diverged := repairs[shard].divergences > 0
		hasBranch := slices.ContainsFunc(branches, func(b *divergedBranch) bool { return b.shard == shard })
		logRepaired := repairs[shard].logs > 0 // a repaired Raft log has its own status field, so it is not also reported as a disk rollback
		sh.DiskRollback = RollbackStatus{Diverged: diverged || rep.hasDiverged(), HasUnmergedBranch: diverged && hasBranch || rep.hasDiverged()}
		if rolledBack && !logRepaired && rep.failure() == nil {
			sh.DiskRollback.RolledBack, sh.DiskRollback.StillBehind, sh.DiskRollback.Unrecoverable = true, rep.isBehindWatermark(), f.IsLostOnAllBoxes
		}
	}
}

// CircleStatus implements [Node.CircleStatus].
func (c *statusCollector) CircleStatus(ctx context.Context) ([]Status, error) {
	own, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, peerStatusRequestTimeout)
	defer cancel()
	list := []Status{own}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, b := range own.OtherBoxes {
		if !b.Online || c.peerTracker.IsOverdue(b.Box) {
			continue
		}
		wg.Go(func() {
			if st, err := c.fetchStatus(ctx, b.Box); err == nil && st.Box == b.Box {
				c.backlogReporter.observe(st)
				mu.Lock()
				defer mu.Unlock()
				list = append(list, st)
			}
		})
	}
	wg.Wait()
	list[0].Backlogs = c.backlogReporter.core.backlogs.Open()
	slices.SortFunc(list[1:], func(a, b Status) int { return cmp.Compare(a.Box, b.Box) })
	return list, nil
}
