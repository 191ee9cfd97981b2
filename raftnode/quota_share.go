package raftnode

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/maintenance/quota"
)

// MaxKeeperShare is the largest percentage of a disk that can be set aside for its keeper.
const MaxKeeperShare = 90

// uncommittedUsageHold is how long a box that has released surplus copies keeps reporting the disk
// space that no committed file explained. An upload that is aborted and retried within this time
// does not make those copies return and leave again.
const uncommittedUsageHold = 24 * time.Hour

// keeperShare is the disk space that this box keeps for its keeper.
type keeperShare struct {
	fileMu  sync.Mutex   // serializes changes of percent and its file
	percent atomic.Int64 // see [quota.Policy.KeeperSharePercent]

	uncommitted atomic.Pointer[uncommittedUsage] // nil until surplus copies are released
}

// uncommittedUsage records how far the chunks on the disk exceeded the sizes of the spaces when
// surplus copies were released, typically because of an unfinished upload.
type uncommittedUsage struct {
	bytes       int64
	keeperBytes int64 // the size of the keeper's spaces at that time
	at          time.Time
}

func (rs *quotaEnforcer) keeperSharePath() string {
	return filepath.Join(rs.cfg.Dir, statedir.KeeperShareFile)
}

// loadKeeperShare reads the keeper's share. A missing or unreadable file sets nothing aside.
func (rs *quotaEnforcer) loadKeeperShare() {
	b, _ := atomicfile.ReadWithBackup(rs.keeperSharePath(), 16)
	if n, err := strconv.Atoi(strings.TrimSpace(string(b))); err == nil && n > 0 && n <= MaxKeeperShare {
		rs.keeperShare.percent.Store(int64(n))
	}
}

// setKeeperShare implements [Node.SetKeeperShare].
func (rs *quotaEnforcer) setKeeperShare(percent int) error {
	if percent < 0 || percent > MaxKeeperShare {
		return fmt.Errorf("set keeper's share: %d%% is out of range", percent)
	}
	rs.keeperShare.fileMu.Lock()
	defer rs.keeperShare.fileMu.Unlock()
	if err := atomicfile.WriteWithBackup(rs.keeperSharePath(), fmt.Appendln(nil, percent)); err != nil {
		return fmt.Errorf("set keeper's share: %w", err)
	}
	rs.keeperShare.percent.Store(int64(percent))
	rs.activitySignal.raise()
	return nil
}

// policyForUpload is like policyAndOwnerOf for an upload by author. The keeper's share also takes
// what the keeper adds to other people's albums and shared folders.
func (rs *quotaEnforcer) policyForUpload(space ident.ShardID, author ident.AccountID) (t quota.Policy, owner ident.AccountID) {
	if t, owner = rs.policyAndOwnerOf(space); author != "" && author == t.KeeperAccountID && author != owner {
		t.KeeperSharePercent = 0
	}
	return t, owner
}

// remainingStorageForUpload is like remainingStorageFor for an upload by author.
func (rs *quotaEnforcer) remainingStorageForUpload(space ident.ShardID, author ident.AccountID) quota.RemainingSpace {
	return rs.ledger.RemainingSpaceFor(rs.policyForUpload(space, author))
}

// keeperSpaceBytes returns the size of the keeper's spaces on this box, as the planner counts it.
func (rs *quotaEnforcer) keeperSpaceBytes(t quota.Policy) (sum int64) {
	sizes := rs.watermarkTracker.SpaceSizes(rs.peerTracker.OtherMembers())
	for _, rep := range rs.replicasByOwner()[t.KeeperAccountID] {
		sum += sizes[rep.Shard].Bytes
	}
	return sum
}

// reserveForPlanner returns how many bytes the planner must leave free on this box, given the
// capacity and the standard reserve. The keeper's share travels in this figure, so that a leader
// of an earlier release respects it too.
func (rs *quotaEnforcer) reserveForPlanner(t quota.Policy, capacity, reserve int64) int64 {
	held := rs.keeperShare.uncommitted.Load()
	if held == nil && t.KeeperSharePercent == 0 {
		return reserve
	}
	own := rs.keeperSpaceBytes(t)
	// mutant: let released copies return during an upload
	if held != nil && time.Since(held.at) < uncommittedUsageHold {
		reserve += max(0, held.bytes-max(0, own-held.keeperBytes))
	}
	return min(max(reserve, capacity/100*t.KeeperSharePercent-own), max(0, capacity-1))
}
