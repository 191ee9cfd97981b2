package rules_test

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/healthtest"
	"redhen/appliance/health/rules"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/network/backlog"
)

const albumCount = 8

// withAlbums returns a copy of f with albums of Ada's that are in the state of the circle's own shard.
func withAlbums(f rules.Facts) rules.Facts {
	f.Circle.Logins = map[ident.AccountID]string{"A": "ada"}
	f.Circle.Spaces = slices.Clone(f.Circle.Spaces)
	f.BoxStatuses = slices.Clone(f.BoxStatuses)
	for n := range ident.ShardID(albumCount) {
		album := facts.Space{ID: 1000 + n, Name: fmt.Sprint("album.", n), AlbumOwnerName: "Ada", OwnerID: "A", WantedCopies: 3}
		album.PossibleAuthors = []ident.AccountID{"A"}
		album.MemberLogins = []string{"ada"}
		for _, b := range f.Circle.Boxes {
			album.PlacementBoxes = append(album.PlacementBoxes, b.ID)
		}
		f.Circle.Spaces = append(f.Circle.Spaces, album)
		for i, st := range f.BoxStatuses {
			if len(st.Shards) == 0 {
				continue
			}
			sh := st.Shards[0]
			sh.Shard = album.ID
			sh.Members = slices.Clone(sh.Members)
			f.BoxStatuses[i].Shards = append(slices.Clone(st.Shards), sh)
		}
	}
	return f
}

// disturbAlbum makes one random change to what is known about an album.
func disturbAlbum(r *rand.Rand, f *rules.Facts) {
	fromEnd := 1 + r.IntN(albumCount)
	shardAt := func(box int) *raftnode.ShardStatus {
		shards := f.BoxStatuses[box].Shards
		return &shards[len(shards)-fromEnd]
	}
	album, leader, other := &f.Circle.Spaces[len(f.Circle.Spaces)-fromEnd], shardAt(0), shardAt(r.IntN(len(f.BoxStatuses)))
	last := len(leader.Members) - 1
	dropCopy := func() { leader.Members = leader.Members[:max(last, 1)] }
	changes := []func(){
		func() { other.PendingWriteCount, other.JournaledWriteCount = 1, 1 },
		func() { other.HasMissingChunks = true },
		func() { other.HasLostChunks = true },
		func() { other.FailureReason = "stopped" },
		func() { other.RepairCount = 1 },
		func() { other.DiskRollback.RolledBack = true },
		func() { leader.IsLeader = false },
		func() { leader.Members[last].EntriesBehind = 5 },
		func() { leader.Members[last].IsVoter = false },
		func() { leader.Members[last].Online = false },
		dropCopy,
		func() { // the owner wants fewer copies
			dropCopy()
			album.WantedCopies = len(leader.Members)
			album.PlacementBoxes = album.PlacementBoxes[:len(leader.Members)]
		},
		func() { album.WantedCopies = 5 },
		func() { f.LostFiles = map[ident.ShardID][]facts.LostFile{album.ID: {{Path: "/a.jpg", Author: "A"}}} },
		func() {
			waiting := backlog.Entry{Space: album.ID, WriteCount: 2, OldestTime: f.Now.UnixMilli()}
			f.BoxStatuses[0].Backlogs = []backlog.Report{{Box: healthtest.BoxID(9), Entries: []backlog.Entry{waiting}}}
		},
		func() { f.Circle.Boxes[len(f.Circle.Boxes)-1].IsLeaving = true },
	}
	changes[r.IntN(len(changes))]()
}

// describeForAda returns what the pages that use a brief report tell Ada.
func describeForAda(f rules.Facts) []any {
	r := rules.BuildReport(f)
	own, _ := r.SpaceByName("ada")
	level, isWarning := r.WarningFor("ada")
	return []any{r.Faults, r.AuthorFaults, r.SafetyVerdict, r.SummaryFor(i18n.English(), "ada", true), level, isWarning, own, r.Restore, r.LostNodes()}
}

func wantSameForAda(t *testing.T, name string, f rules.Facts) (omittedCount int) {
	t.Helper()
	brief := f.WithoutRoutineSpaces("ada")
	if got, want := describeForAda(brief), describeForAda(f); !reflect.DeepEqual(got, want) {
		t.Fatalf("%s: the brief report says\n%+v, want\n%+v", name, got, want)
	}
	return len(f.Circle.Spaces) - len(brief.Circle.Spaces)
}

func TestWithoutRoutineSpaces_KeepsEveryFault(t *testing.T) {
	for code, f := range faultScenarios() {
		wantSameForAda(t, string(code), withAlbums(f))
	}
}

func TestWithoutRoutineSpaces_EqualsFullReportAfterRandomChanges(t *testing.T) {
	const seeds = 300
	shortened := 0
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		f := withAlbums(healthtest.HealthyFacts(1 + r.IntN(3)))
		if omitted := wantSameForAda(t, "healthy", f); omitted != albumCount-1 {
			t.Fatalf("seed %d: %d of %d healthy albums are left out", seed, omitted, albumCount)
		}
		f.ReplicationHistory = f.ReplicationHistory.Advance(f)
		for range 1 + r.IntN(2) {
			disturbAlbum(r, &f)
		}
		shortened += min(1, wantSameForAda(t, fmt.Sprint("seed ", seed), f))
	}
	if shortened < seeds/2 {
		t.Errorf("only %d of %d reports were shortened", shortened, seeds)
	}
}

func TestWithoutRoutineSpaces_KeepsFaultsThatNameAHealthySpace(t *testing.T) {
	f := withAlbums(healthtest.HealthyFacts(3))
	last := &f.Circle.Spaces[len(f.Circle.Spaces)-1]
	last.AlbumOwnerName = ""
	last.Name = "wiki"
	last.IsBucket = true
	f.DownServices = []string{"wiki"}
	wantSameForAda(t, "a service is down", f)

	f.DownServices = nil
	last.IsBucket = false
	last.OwnerName = "Ben"
	last.OwnerID = "B"
	f.DiskSpace = facts.DiskSpace{Total: 16e9, Free: 1e6}
	f.RetainedBytes = map[ident.AccountID]int64{"B": 4e9}
	wantSameForAda(t, "another user's trash fills the disk", f)
}
