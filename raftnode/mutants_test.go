//go:build long

package raftnode_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/provision/testtier"
	"redhen/raftnode/raftnodetest/seeded"
)

// mutant is one deliberate bug for mutation testing. It applies to the statement below the comment
// "mutant: NAME", wherever that comment is.
//
// Mutants are injected into a copy of the source that the compiler uses instead of the original (go
// build -overlay), so the real program has no switch for them. All mutants are compiled in at once
// and are inactive. The environment variable REDHEN_MISTAKE activates one of them.
type mutant struct {
	name        string
	mutation    string // skipStatement, forceCondition, or code to run before the statement
	failingTest string // the test that must fail; a random scenario is tried seed by seed
	testPackage string // relative to raftnode/; empty means this package
}

const (
	skipStatement  = "the statement is left out"
	forceCondition = "the condition of the if holds"
)

const (
	circlesScenario    = "TestRandomCircles"
	twoHousesScenario  = "TestRandomTwoHouses"
	corruptionScenario = "TestRandomRot"
	fullDisksScenario  = "TestRandomFullDisks"
	objectsScenario    = "TestRandomObjects"
	visibilityStory    = "TestVisibility_RandomStory"
)

var mutants = []mutant{
	{name: "skip the fsync of the Raft log", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "treat a box that has chunks as new", failingTest: "TestOpen_TreatsBoxAsNewOnlyWithoutCircleData", testPackage: "../appliance/boot", mutation: skipStatement},
	{name: "let a box that lost its circle state be claimed", failingTest: "TestOpen_TreatsBoxAsNewOnlyWithoutCircleData", testPackage: "../appliance/boot", mutation: `return c.IsClaimed()`},
	{name: "generate a new box key although circle data exists", failingTest: "TestOpen_TreatsBoxAsNewOnlyWithoutCircleData", testPackage: "../appliance/boot", mutation: forceCondition},
	{name: "serve requests normally in degraded mode", failingTest: "TestDegraded_WithoutCircleState", testPackage: "../appliance/boot", mutation: skipStatement},
	{name: "run operations in a restricted mode", failingTest: "TestOperations_UnlocksOnlyALockedBox", testPackage: "../appliance/boot", mutation: skipStatement},
	{name: "accept writes while the box key is missing", failingTest: "TestDegraded_WithoutKey", testPackage: "../appliance/boot",
		mutation: `if why.CanReadFiles() && r.Method == "PUT" { open.ServeHTTP(w, r); return }`},
	{name: "mirror a disk key within one house", failingTest: "TestPeerKeys_Mirror", testPackage: "../appliance/system/disklock", mutation: skipStatement},
	{name: "hand over a disk key without checking the router tag", failingTest: "TestPeerKeys_DecisionTable", testPackage: "../appliance/system/disklock", mutation: forceCondition},
	{name: "erase the clear key without proof that another house can help", failingTest: "TestClearKeyRule", testPackage: "../appliance/system/disklock", mutation: forceCondition},
	{name: "reserve no key slot for another house", failingTest: "TestChooseKeepers", testPackage: "../appliance/system/disklock", mutation: skipStatement},
	{name: "lock a box again that was unlocked by hand", failingTest: "TestUnlocker_KeepsBoxUnlockedInAutomaticMode", testPackage: "../appliance/system/disklock", mutation: skipStatement},
	{name: "remove the clear key without overwriting it", failingTest: "TestErase_OverwritesTheBlocksOfEveryKeyWritten", testPackage: "../provision/statedir/clearkey", mutation: `os.Remove(path)`},
	{name: "leave the box key outside the encrypted directory", failingTest: "TestMigration_ResumesAfterEveryOperation", testPackage: "../appliance/system/disklock/datadir", mutation: `if e.Name() == "box.key" { continue }`},
	{name: "reuse replica IDs after losing the record of used IDs", failingTest: "TestRecovery_OneOfTwoBoxesLosesAllStates", testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "accept an object write from a run that has lost its lease", failingTest: objectsScenario, mutation: `if c.Name == LeaseName && op.PutName != LeaseName { continue }`},
	{name: "keep the consent of a former keeper", failingTest: "TestHosted_ConsentEndsWithANewKeeper", testPackage: "../appliance/feature/services", mutation: `c.Keeper = keeper`},
	{name: "save snapshots without the lease", failingTest: "TestHosted_SavesNothingWithoutTheLease", testPackage: "../appliance/feature/services", mutation: `e.fenced = w.copy.store`},
	{name: "give the lease away although changes are unsaved", failingTest: "TestHosted_KeepsTheLeaseWhileTheQuotaIsFull", testPackage: "../appliance/feature/services", mutation: `isUnsaved = false`},
	{name: "read objects without a barrier", failingTest: objectsScenario, mutation: forceCondition},
	{name: "journal an object write and deliver it after a restart", failingTest: objectsScenario, mutation: `return false`},
	{name: "keep proposing an object write after its caller got an error", failingTest: objectsScenario, mutation: skipStatement},
	{name: "announce entries that the leader has not flushed", failingTest: "TestFollowerCommit_WaitsForBothDisks", mutation: `flushed = g.lastLogIndex`},
	{name: "treat the leader and any follower as a majority", failingTest: "TestFollowerCommit_NeedsMajority", mutation: skipStatement},
	{name: "trust a commit index from an earlier term", failingTest: "TestBarrier_WaitsForNewLeadersFirstCommit", mutation: `return true`},
	{name: "answer a read barrier without the announced entries", failingTest: "TestFollowerCommit_IsVisibleAfterBarrier", mutation: forceCondition},
	{name: "answer another box's read barrier without the announced entries", failingTest: "TestFollowerCommit_IsVisibleAfterBarrier", mutation: `g.send(m); return`},
	{name: "assume that the leader has applied every acknowledged write", failingTest: "TestFollowerCommit_IsVisibleAfterCatchUp",
		mutation: `if g != nil && g.isLeader() { return false, nil }`},
	{name: "skip the fsync of a chunk", failingTest: circlesScenario, mutation: `return name, nil`},
	{name: "skip the fsync of the journal", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "compact log entries that the state backup needs", failingTest: corruptionScenario, mutation: skipStatement},
	{name: "restore the state backup without replaying the log", failingTest: corruptionScenario,
		mutation: `e = &pb.Entry{Index: e.Index, Term: e.Term}`},
	{name: "never verify the state backup", failingTest: corruptionScenario, mutation: skipStatement},
	{name: "treat a missing circle state file as never created", failingTest: corruptionScenario, mutation: forceCondition},
	{name: "apply a duplicate write again", failingTest: circlesScenario, mutation: `isRepeat = false`},
	{name: "treat a write as a duplicate if a later one was applied", failingTest: circlesScenario,
		mutation: `for range tx.Scan(incarnationKey(tableOutcomes, w.ID), writeIDKey(tableOutcomes, w.ID)) { return Outcome{Status: Done, VersionID: w.ID, LogIndex: index}, nil }`},
	{name: "detect conflicts by sequence number alone", failingTest: circlesScenario,
		mutation: `if e.VersionID.Seq <= t.baseWrite.Seq { break }`},
	{name: "overwrite a conflicting write without a conflict copy", failingTest: twoHousesScenario,
		mutation: `if isLive { t.putContent(e.Node, *t.op.Content); e.Size, e.VersionID = t.op.Content.Size, t.w.ID; t.updateEntry(e); return t.outcomeFor(Done, e) }`},
	{name: "let the earlier of two concurrent record changes win", failingTest: circlesScenario,
		mutation: `if e.VersionID != t.baseWrite { t.w.EarlyAck, t.w.AcceptedAt = true, 1 }`},
	{name: "switch the format level one entry late on one replica", failingTest: circlesScenario,
		mutation: `if w.FormatLevel > (catalog.View{Reader: tx}).FormatLevel() && firstTime(w.ID) { w = w.ForLevel(1) }`},
	{name: "propose an acknowledged write without its EarlyAck flag", failingTest: twoHousesScenario,
		mutation: `w.EarlyAck = false; return w.ForLevel(level)`},
	{name: "omit uncommitted writes from a folder digest", failingTest: twoHousesScenario, mutation: `open = catalog.Digest{}`},
	{name: "restore a revoked permission when merging a branch", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "restore a revoked share when merging a branch", failingTest: "TestShares_MergeToTheStricterRight", testPackage: "fsm/circlestate", mutation: `if m.Permission != PermissionNone { return m }`},
	{name: "keep sharing the library of a removed user", failingTest: "TestShares_FollowRemovals", testPackage: "fsm/circlestate", mutation: forceCondition},
	{name: "search outside a shared folder", failingTest: "TestFolderView_IgnoresChangesOutside", testPackage: "fsm/catalog", mutation: `f.scope.Folder = RootNodeID`},
	{name: "find nodes outside a shared folder by their ID", failingTest: "TestFolderView_IgnoresChangesOutside", testPackage: "fsm/catalog", mutation: `return true`},
	{name: "show a member the trash of other folders", failingTest: "TestFolderView_IgnoresChangesOutside", testPackage: "fsm/catalog", mutation: `return true`},
	{name: "show a member what others deleted", failingTest: "TestFolderView_ShowsOnlyTheMembersHistory", testPackage: "fsm/catalog", mutation: `m.reader.User = row.RemovedBy`},
	{name: "show a member every old version", failingTest: "TestFolderView_ShowsOnlyTheMembersHistory", testPackage: "fsm/catalog", mutation: `return false`},
	{name: "show hidden files in a shared folder", failingTest: "TestFolderView_OmitsHiddenFilesAndAnEarlierFolder", testPackage: "fsm/catalog", mutation: `return true`},
	{name: "read a shared folder without its scope", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: skipStatement},
	{name: "move files between two shared folders of one owner as within one", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: `return id.Shard == o.Identity().Shard`},
	{name: "show a member the owner's favourites", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: `return false`},
	{name: "write to the owner's root instead of the shared folder", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: skipStatement},
	{name: "let a member purge the owner's trash", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: `if op.Kind == catalog.Purge { return nil }`},
	{name: "let a member write to a directory outside the shared folder", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: skipStatement},
	{name: "follow a version that a member names to another file", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: `return nil`},
	{name: "let a member change a node outside the shared folder", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: `return nil`},
	{name: "let a member move a file out of the shared folder", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: `return nil`},
	{name: "let a member delete hidden files with their folder", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: skipStatement},
	{name: "let a member restore a version that they cannot see", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: skipStatement},
	{name: "let a member change the owner's properties", failingTest: "TestFolderStore_Confines", testPackage: "../appliance/circle/spaceprovider", mutation: `return nil`},
	{name: "move a file onto itself through a nested share", failingTest: "TestFolderShare_NestedSharesDoNotOverlap", testPackage: "../appliance/circle/spaceprovider", mutation: skipStatement},
	{name: "tell a member where the shared folder lies", failingTest: "TestFolderShare_ConflictNoticeStartsAtTheFolder", testPackage: "../appliance/circle/spaceprovider", mutation: forceCondition},
	{name: "let an editor erase a file by replacing its content", failingTest: "TestEditor_CannotEraseThroughTheirOwnTrash", testPackage: "../appliance/feature/albums", mutation: `return true`},
	{name: "ignore the history of a setting in a merge", failingTest: "TestMerges_KeepOneSidedChanges", testPackage: "fsm/circlestate", mutation: skipStatement},
	{name: "keep the inviting circle's settings in a reunion", failingTest: "TestMerges_KeepOneSidedChanges", testPackage: "fsm/circlestate", mutation: skipStatement},
	{name: "record no version of a property", failingTest: "TestMerges_KeepOneSidedWrites", testPackage: "fsm/catalog", mutation: skipStatement},
	{name: "drop the database of a service in a merge", failingTest: "TestMerges_KeepOneSidedWrites", testPackage: "fsm/catalog", mutation: skipStatement},
	{name: "ignore uncommitted writes when checking a read token", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "ignore the log position when checking a read token", failingTest: circlesScenario, mutation: skipStatement},
	{name: "omit uncommitted writes from a read token", failingTest: twoHousesScenario, mutation: skipStatement},
	{name: "assume that a takeover kept all entries of earlier eras", failingTest: "TestReadToken_LostWhenTakeoverDropsEntries", mutation: forceCondition},
	{name: "never report a read token as lost", failingTest: "TestReadToken_LostWithUncommittedWrites", mutation: `if _, err = covers(); err != nil { return ErrBehindToken }`},
	{name: "let local reads return older state than before", failingTest: "TestRead_MonotonicWhenLogIsTruncated", mutation: skipStatement},
	{name: "let remote reads return older state than before", failingTest: "TestRead_MonotonicWhenHolderChanges", mutation: skipStatement},
	{name: "skip the check of the last write in a read token", failingTest: "TestReadToken_LostAfterDiskRollback", mutation: forceCondition},
	{name: "let a lagging remote replica pass a read barrier", failingTest: "TestBarrier_AtBoxWithoutReplica", mutation: skipStatement},
	{name: "let stale fallback state pass a read barrier", failingTest: "TestBarrier_FailsWhileServingStaleState", mutation: skipStatement},
	{name: "keep no history of a move", failingTest: "TestRewind_RestoresRandomHistories", testPackage: "fsm/catalog", mutation: skipStatement},
	{name: "rewind a name that another file still has", failingTest: "TestRewind_RestoresRandomHistories", testPackage: "fsm/catalog", mutation: forceCondition},
	{name: "rewind a file that has changed since the preview", failingTest: "TestRewind_SkipsChangesSincePreview", testPackage: "fsm/catalog", mutation: skipStatement},
	{name: "trust any wall clock jump after a restart", failingTest: "TestRandomClocks", mutation: skipStatement},
	{name: "delete a folder with files that the client has not seen", failingTest: "TestRemoveFolder_KeepsUnseenFiles", mutation: `return false`},
	{name: "drop an acknowledged write that format level 1 rejects", failingTest: "TestEarlyAck_HoldsAtLevel1", mutation: forceCondition},
	{name: "write no sync markers to the journal", failingTest: "TestJournal_SalvagesReadableWrites", mutation: skipStatement},
	{name: "ignore a journal of which only the backup copy exists", failingTest: "TestJournal_SurvivesLossOfItsDirectory",
		mutation: `if suffix != statedir.SuffixDB { continue }`},
	{name: "let a full disk purge recently deleted files", failingTest: "TestAppPassword_CannotDestroyRecentContent", testPackage: "../appliance/appliancetest", mutation: `return r.catalogClock().CatalogTime`},
	{name: "purge the trash when an app empties it", failingTest: "TestHideTrash_KeepsEntriesForProtectionPeriod", testPackage: "fsm/catalog", mutation: `if t.IsHidden { return t.RemovedAt }`},
	{name: "take the catalog time from the wall clock", failingTest: "TestRandomClocks", mutation: `w.LeaderTime = w.Time`},
	{name: "accept Raft messages addressed to another replica ID", failingTest: "TestLoop_RejectsInvalidRaftMessages", mutation: `m.To = new(uint64(g.id))`},
	{name: "skip the divergence check on Raft messages", failingTest: "TestRollback_DivergedWritesAreMergedBack", mutation: forceCondition},
	{name: "install a snapshot without checking for divergence", failingTest: "TestRandomCards", mutation: forceCondition},
	{name: "discard diverged state without saving a branch", failingTest: "TestRandomCards", mutation: `return nil`},
	{name: "raise the deduplication floor past an uncommitted write", failingTest: "TestRandomCards", mutation: forceCondition},
	{name: "ignore a replica ID that two boxes use", failingTest: "TestDivergence_ResolvesDuplicateReplicaID", mutation: skipStatement},
	{name: "treat a replica as verified without comparing checksums", failingTest: "TestDivergence_OutlierAdoptsPeerState", mutation: `return true`},
	{name: "vote for a candidate below the commit watermark", failingTest: "TestRollback_NoElectionBelowWatermark", mutation: `return true`},
	{name: "do not propose writes again after log truncation", failingTest: "TestRollback_TruncatedWriteIsProposedAgain", mutation: skipStatement},
	{name: "promote a learner that lacks chunks", failingTest: "TestPromotion_RequiresAllChunks", mutation: skipStatement},
	{name: "remove a voter before its chunks are replicated", failingTest: "TestVoterSwap_WaitsUntilChunksAreReplicated", mutation: forceCondition},
	{name: "count a replica as complete that lacks more than the lost chunks", failingTest: "TestLoss_ExcusesNoOtherChunk", mutation: skipStatement},
	{name: "trust the loss record although a holder has not denied the chunk", failingTest: "TestLoss_ExcusesNoChunkThatWasUploadedAgain", mutation: skipStatement},
	{name: "believe a replica that relies on an outdated loss record", failingTest: "TestLoss_OutdatedRecordRemovesNoVoter", mutation: `return false`},
	{name: "record a loss without asking the boxes that are offline", failingTest: "TestLoss_WaitsForEverySource", mutation: `if s.isOffline(b.ID) { continue }`},
	{name: "end a loss record before the voters have the chunk", failingTest: "TestLoss_RetiringBoxHandsOverWhatHasTurnedUp", mutation: skipStatement},
	{name: "retire with a chunk that is recorded as lost", failingTest: "TestLoss_RetiringBoxHandsOverWhatHasTurnedUp", mutation: `return nil`},
	{name: "split the circle before the remaining boxes have a quorum", failingTest: "TestRandomPartings", mutation: skipStatement},
	{name: "change the circle state while it is frozen for a merge", failingTest: "TestRandomMarriages", mutation: skipStatement},
	{name: "wait for former voters after a circle merge", failingTest: "TestCircleMerge_SharedSpaceIgnoresFormerVoters", mutation: `return true`},
	{name: "drop the replica of a silent box", failingTest: "TestRandomSilences", mutation: `return nil`},
	{name: "evict a refused replica immediately", failingTest: "TestRandomRefusals", mutation: `return nil`},
	{name: "measure the eviction notice period by the wall clock", failingTest: "TestRandomRefusals",
		mutation: `if n.IssuedAt != 0 && !n.IsExpired() { r.unreportedElapsed = time.Duration(ns.cfg.Now().UnixMilli()-n.IssuedAt)*time.Millisecond - time.Duration(n.ElapsedHours)*ns.cfg.EvictionNoticeHourLength }`},
	{name: "count a partial copy as complete during eviction", failingTest: "TestRefusal_KeepsCopyUntilReplacementIsComplete", mutation: forceCondition},
	{name: "do not restart the notice period for the last copy", failingTest: "TestRefusal_HouseLossRestartsNoticePeriod", mutation: `announced = true`},
	{name: "delete a returning replica of a lost space", failingTest: "TestLostSpace_RestoredByReturningBox",
		mutation: `loss = &circlestate.LostSpace{RefusingBoxes: []ident.BoxID{sw.cfg.Box}}`},
	{name: "do not restore a lost space from a branch", failingTest: "TestMerge_RestoresSpaceThatOnlyTheBranchHas", mutation: skipStatement},
	{name: "wait for a voter whose replica was replaced", failingTest: "TestMerge_RightAfterTakeoverBeginsAnEra", mutation: `replaced = false`},
	{name: "evict the last copy although a box now accepts it", failingTest: "TestMarkSpaceLost_WillingBoxSavesLastCopy", testPackage: "fsm/circlestate", mutation: skipStatement},
	{name: "count an offline house as a backup", failingTest: circlesScenario, mutation: `return !h.IsLost && !h.LastCompleteAt.IsZero()`},
	{name: "follow a leader that has left the circle", failingTest: "TestStolenLeader_IsReplaced", mutation: skipStatement},
	{name: "accept Raft frames from a stolen box", failingTest: "TestLoop_IgnoresFramesFromStolenBox", mutation: skipStatement},
	{name: "do not combine concurrent signatures of a petition", failingTest: "TestStolenLeader_IsReplaced", mutation: forceCondition},
	{name: "do not revoke credentials when a box is stolen", failingTest: "TestStolen_RevokesAndQueuesCredentials", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "accept HTTP Digest hashes that a stolen box knows", failingTest: "TestStolen_RevokesAndQueuesCredentials", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "let an app password administer the box", failingTest: "TestAccess_TableCoversAllRoutes", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "accept a password from the internet that works only at home", failingTest: "TestOnlyAtHome_RefusesThePasswordLikeAWrongOne", testPackage: "../appliance/account", mutation: skipStatement},
	{name: "serve plain HTTP to the internet", failingTest: "TestAccess_PlainHTTPFromTheInternetIsRefused", testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "serve requests before the replica has caught up", failingTest: "TestResume_WaitsForMissedWrites", mutation: forceCondition},
	{name: "keep the data fingerprint when history is lost", failingTest: "TestFingerprint_ChangesWhenHistoryMayBeLost", testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "keep the data fingerprint after a box is restored", failingTest: "TestFingerprint_ChangesWhenHistoryMayBeLost", testPackage: "../appliance/appliancetest", mutation: `soleVoter = false`},
	{name: "keep the ETags of folders when the fingerprint changes", failingTest: "TestFingerprint_ChangesTheETagOfEveryFolder",
		testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "list files for an app that would delete the only copy", failingTest: "TestSyncPause_MacKeepsFilesThatAnOldCardLacks",
		testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "keep only one of two conflicting organizer edits", failingTest: "TestMerge_KeepsBothEdits", testPackage: "../appliance/feature/calendars/organizer", mutation: `merged, conflict = a, false`},
	{name: "place two voters in one house", failingTest: circlesScenario, mutation: forceCondition},
	{name: "commit a write before its chunks are replicated", failingTest: circlesScenario, mutation: `return m.Voters(), nil`},
	{name: "acknowledge a write before a second house stores it", failingTest: circlesScenario,
		mutation: `if !s.Partitioned() { return catalog.Outcome{Status: catalog.Done, VersionID: p.ID}, 2, nil }`},
	{name: "read without ReadIndex", failingTest: circlesScenario,
		mutation: `if s.localReplica() != nil { return nil }`},
	{name: "lose the Raft vote on restart", failingTest: "TestVote_SurvivesPowerCut", mutation: `h.vote = 0`},
	{name: "skip the tail of the log in a takeover", failingTest: "TestPartition_DurableWriteIsReadableAtLastHouse", mutation: skipStatement},
	{name: "resume after a lost log without asking peers to vouch", failingTest: "TestVouch_LearnerVouchesForSoleVoter", mutation: skipStatement},
	{name: "garbage collection ignores journals", failingTest: "TestGC_KeepsChunksOfPendingWrites", mutation: skipStatement},
	{name: "garbage collection ignores logs", failingTest: "TestGC_KeepsChunksOfPendingWrites", mutation: skipStatement},
	{name: "collect garbage while chunks are missing", failingTest: "TestGC_BlockedBySnapshotsAndMissingChunks", mutation: skipStatement},
	{name: "run immediate GC without asking peers for their uploads", failingTest: "TestImmediateGC_KeepsChunksOfActiveUploads", mutation: skipStatement},
	{name: "run immediate GC without a read barrier", failingTest: "TestImmediateGC_KeepsPushedChunks", mutation: skipStatement},
	{name: "store chunks from other boxes without a quota check", failingTest: "TestRandomRoom", mutation: `return rs.cfg.ChunkStore.PutWithHash(h, b)`},
	{name: "let other users fill the space reserved for the keeper", failingTest: "TestQuota_ReservesSpaceForKeeper", mutation: skipStatement},
	{name: "plan placement without the sizes of spaces", failingTest: "TestQuota_CopyMovesToHouseWithFreeSpace", mutation: skipStatement},
	{name: "plan placement with an unconfirmed quota", failingTest: "TestQuota_CopyMovesToHouseWithFreeSpace", mutation: forceCondition},
	{name: "enforce an unconfirmed quota", failingTest: "TestQuota_CopyMovesToHouseWithFreeSpace", mutation: forceCondition},
	{name: "delete a former copy before two houses confirm theirs", failingTest: "TestQuota_FormerCopyDeletedOnlyIfTwoHousesConfirm", mutation: skipStatement},
	{name: "let a second copy give way", failingTest: "TestReleaseSurplus_KeepsInvariants", testPackage: "fsm/placement", mutation: forceCondition},
	{name: "drop a copy before its successor is complete", failingTest: "TestPlan_SecondBoxNeverLowersCompleteHouses", testPackage: "fsm/placement", mutation: forceCondition},
	{name: "let released copies return during an upload", failingTest: "TestSurplus_GivesWayToOneLargeUpload", mutation: skipStatement},
	{name: "treat the giver as the keeper of an unclaimed gift", failingTest: "TestGift_ReservesShareForRecipient", testPackage: "../appliance/appliancetest", mutation: `if t.KeeperSharePercent = rs.keeperShare.percent.Load(); true { s, _ := v.Space(space); owner = s.OwnerID; return }`},
	{name: "send content to a box that has refused it for lack of space", failingTest: "TestParkedWrites_WaitSilentlyUntilRoomAppears", mutation: skipStatement},
	{name: "retry a refused write instead of parking it", failingTest: fullDisksScenario, mutation: `s.peerRooms.update(s.otherVoterBoxes(s.membership())[0], func(r *peerRoom) { r.mustAsk = false }); return nil`},
	{name: "never release a parked write", failingTest: fullDisksScenario, mutation: skipStatement},
	{name: "let a purge wait for unrelated parked writes", failingTest: "TestParkedWrites_DeletionsOvertake", mutation: `if !removesDir { return nil }`},
	{name: "drop the content of a parked file that was deleted", failingTest: fullDisksScenario, mutation: skipStatement},
	{name: "plan placement without the bytes that wait in journals", failingTest: "TestParkedWrites_MoveTheSpaceToABoxWithRoom", mutation: skipStatement},
	{name: "leave the deferred files out of the reported backlog", failingTest: "TestRandomPhotos", mutation: `d, b = &deferredQueue{}, Backlog{}`},
	{name: "report a backlogged photo as stored in two houses", failingTest: "TestRandomPhotos", mutation: `if p.Backlogged().Err() != nil { return out, 2, nil }`},
	{name: "send all backlogged files at once", failingTest: "TestEarlyAck_BacklogDelaysNoOtherWrite", mutation: `weight = 0`},
	{name: "forget the backlogs of other boxes at a restart", failingTest: fullDisksScenario, mutation: skipStatement},
	{name: "call a space safe although its waiting writes were lost with their box", failingTest: fullDisksScenario, mutation: skipStatement},
	{name: "leave a member's waiting writes out of their status", failingTest: "TestSummaryFor_CoversWritesToOtherSpaces", testPackage: "../appliance/health/rules", mutation: skipStatement},
	{name: "warn a member about a space in which they have no files", failingTest: "TestSummaryFor_CoversWritesToOtherSpaces", testPackage: "../appliance/health/rules", mutation: `if len(k.PossibleAuthors) > 0 { return k.Committed.summarizeShared(tr, "summary.shared") }`},
	{name: "name a lost file to an author who cannot open it", failingTest: "TestMemberStatus_NamesLostFilesAsTheMemberKnowsThem", testPackage: "../appliance/appliancetest", mutation: `if !ok { return f.Path }`},
	{name: "list hidden photos behind a link", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: `info.Props = nil`},
	{name: "open a space to somebody who is no member", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: `right = max(right, circlestate.PermissionView)`},
	{name: "show members the copies of deleted and hidden photos", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{
		name:        "show a partner hidden photos",
		failingTest: "TestShared_RevealsOnlyVisiblePhotosFromItsDate", // this guard matters only if the partner gets every file
		testPackage: "../appliance/files/photolib/timeline",
		mutation:    `return !m.hasUnreadFile && m.takenUnix >= s.Since.Unix()`,
	},
	{name: "show a partner all folders", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: `isShared = true`},
	{name: "show a partner other people's photos", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "show a member the owner's status, which names private files", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "assume that a photo stays hidden in somebody else's folder", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "follow an editor's link out of the shared folder", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: `view, _ = m.cfg.SpaceOpener.ReadOnlySpace(k.Space)`},
	{name: "tell the owner of a photo the title of an album that they cannot open", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "leave a withdrawn photo readable in the album's trash", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: `delete(withheld, photometa.VisibilityProp)`},
	{name: "upload a photo only into the album", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "remove the only copy of a photo from an album without saying so", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "keep a user's edit in an album from their library", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "leave a former member no way to take their photos back", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "take the only copy of a photo out of an album without saving it", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "show a partner the folders that are left out of Photos", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: `dir.Props = nil`},
	{name: "delete a filed document with a photo without asking", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "forget that a recreated folder was left out of Photos", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "share a deleted photo that a phone has uploaded again", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "ignore which folders the owner has ticked for a partner", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: `if len(choice.Names) == 0 { return true }`},
	{name: "list a file in Recent that has left a shared folder", failingTest: "TestVisibility_RecentForgetsAFileAtEveryHouse", testPackage: "../appliance/appliancetest", mutation: forceCondition},
	{name: "send a guest an archive that names a folder which has left the link", failingTest: visibilityStory, testPackage: "../appliance/appliancetest", mutation: skipStatement},
	{name: "ignore the user quota during uploads", failingTest: "TestQuota_RejectsUserOverLimit", mutation: forceCondition},
	{name: "do not verify recently written chunks after a restart", failingTest: "TestRestart_RefetchesChunksLostByLyingDisk", mutation: skipStatement},
	{name: "garbage collection ignores uploads", failingTest: "TestRandomGarbage", mutation: skipStatement},
	{name: "garbage collection ignores catalogs", failingTest: "TestRandomGarbage", mutation: skipStatement},
}

var mutantFlag = flag.String("mutant", "", "the names of the only mutants that TestMutants tries, separated by |")

// TestMutantsFit checks that every mutant can still be injected into the source.
func TestMutantsFit(t *testing.T) {
	if _, err := injectAllMutants(); err != nil {
		t.Fatal(err)
	}
}

// buildMutants compiles the tests of a package with all mutants injected and returns the path of
// the binary.
func buildMutants(t *testing.T, pkg string) (binary string) {
	t.Helper()
	files, err := injectAllMutants()
	if err != nil {
		t.Fatal(err)
	}
	sources := map[string]string{}
	for name, text := range files {
		path, err := filepath.Abs(name)
		if err != nil {
			t.Fatal(err)
		}
		sources[path] = text
	}
	dir := t.TempDir()
	binary = filepath.Join(dir, "mutants.test")
	var build *exec.Cmd
	if pkg == "" { // the random scenarios are here; make each seed deterministic
		build, err = seeded.TestCommand(t.Context(), dir, sources, "-c", "-vet=off", "-tags", "long,release,seeded", "-o", binary)
	} else {
		var overlay string
		overlay, err = seeded.WriteOverlay(dir, sources)
		build = exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-tags", "long,release", "-overlay", overlay, "-o", binary, "./"+pkg)
	}
	if err != nil {
		t.Fatal(err)
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the mutants: %v\n%s", err, out)
	}
	return binary
}

// TestMutants checks that the tests detect bugs. Each mutant must make its test fail, and the seed
// that caught it is printed. As a control, the binary must pass when no mutant is active.
func TestMutants(t *testing.T) {
	if !testtier.Night {
		t.Skip(`runs in "make mutants"`)
	}
	seeds := cmp.Or(*seedsFlag, 200)
	binaries := map[string]string{"": buildMutants(t, "")}
	if out, err := runMutant(t, binaries[""], mutant{name: "none", failingTest: twoHousesScenario}, 2); err != nil {
		t.Fatalf("without a mistake: %v\n%s", err, out)
	}
	tried := 0
	for _, m := range mutants {
		if *mutantFlag != "" && !slices.Contains(strings.Split(*mutantFlag, "|"), m.name) {
			continue
		}
		tried++
		if binaries[m.testPackage] == "" {
			binaries[m.testPackage] = buildMutants(t, m.testPackage)
		}
		binary := binaries[m.testPackage]
		t.Run(strings.ReplaceAll(m.name, " ", "-"), func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			out, err := runMutant(t, binary, m, seeds)
			if err == nil {
				t.Fatalf("not caught by %d seeds", seeds)
			}
			seed, why := parseFailure(out)
			fmt.Printf("mutant: %-45s caught by %s, seed %s, after %.0f s: %s\n", m.name, m.failingTest, seed, time.Since(began).Seconds(), why)
		})
	}
	if tried == 0 {
		t.Fatalf("no mistake is called %q", *mutantFlag)
	}
}

// runMutant runs a mutant's test with that mutant active, stopping at the first failure. It returns
// the test's output.
func runMutant(t *testing.T, binary string, m mutant, seeds uint64) (string, error) {
	ctx, end := context.WithTimeout(t.Context(), 20*time.Minute)
	defer end()
	run := exec.CommandContext(ctx, binary, "-test.run", "^"+m.failingTest+"$", "-test.v", "-test.failfast")
	if run.Dir = m.testPackage; m.testPackage == "" {
		run.Args = append(run.Args, "-seeds", fmt.Sprint(seeds))
	}
	run.Env = append(os.Environ(), "REDHEN_MISTAKE="+m.name)
	out, err := run.CombinedOutput()
	return string(out), err
}

// parseFailure extracts the failing seed, which is the last one started, and the first failure
// message from the output of a test.
func parseFailure(out string) (seed, why string) {
	lines := strings.Split(out, "\n")
	seed, why = "-", "see its output"
	for _, l := range lines {
		if name, ok := strings.CutPrefix(l, "=== RUN   "); ok && strings.Contains(name, "/") {
			seed = name[strings.LastIndexByte(name, '/')+1:]
		}
	}
	i := slices.IndexFunc(lines, func(l string) bool {
		return strings.Contains(l, "_test.go:") && !strings.Contains(l, "network trace") && !strings.Contains(l, "to replay") && !strings.Contains(l, "boxes, ") ||
			strings.Contains(l, "box.go:") || strings.HasPrefix(l, "panic: ")
	})
	if i >= 0 {
		why = strings.TrimSpace(lines[i])
	}
	return seed, why[:min(len(why), 160)]
}
