// Package healthtest provides the facts of an example circle for the tests of the health packages.
package healthtest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/health/facts"
	"redhen/appliance/health/rules"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p/p2papi"
	"redhen/raftnode"
)

// Noon is the current time in most tests. It is noon on a Thursday.
var Noon = time.Date(2026, 11, 12, 12, 0, 0, 0, time.UTC)

// AdaShard is the ID of the only user's space in [HealthyFacts].
const AdaShard = ident.ShardID(77)

// BoxID returns the ID of box n.
func BoxID(n int) ident.BoxID { return BoxKey(n).BoxID() }

// BoxKey returns the fixed private key of box n.
func BoxKey(n int) ident.Key { return identtest.Key(n) }

// HouseID returns the ID of house n.
func HouseID(n int) ident.HouseID { return ident.HouseID(fmt.Sprintf("%016x", n)) }

// HealthyFacts returns the facts of n healthy houses with one box each, as box 1 sees them.
func HealthyFacts(n int) rules.Facts {
	f := rules.Facts{Now: Noon, StartedAt: Noon.Add(-time.Hour), LocalBoxID: BoxID(1), AnyBoxInternetReachable: true,
		Circle: facts.Circle{Name: "Riverside", Spaces: []facts.Space{{ID: ident.CircleShard, WantedCopies: 3}, {ID: AdaShard, Name: "ada", WantedCopies: 3}}}}
	names := []string{"Oak Street", "Mill Lane", "Hill Farm", "Quay"}
	for i := 1; i <= n; i++ {
		f.Circle.Houses = append(f.Circle.Houses, facts.House{ID: HouseID(i), Name: names[i-1]})
		f.Circle.Boxes = append(f.Circle.Boxes, facts.Box{ID: BoxID(i), Name: fmt.Sprint("box ", i), HouseID: HouseID(i), KeeperName: []string{"Ada", "Ben", "Cleo", "Dora"}[i-1]})
		st := raftnode.Status{Box: BoxID(i), Time: Noon.UnixMilli(), ChunkBytes: 5 << 30}
		for j := 1; j <= n; j++ {
			if j != i {
				st.OtherBoxes = append(st.OtherBoxes, raftnode.BoxStatus{Box: BoxID(j), Online: true, OnlineSince: Noon.Add(-time.Hour).UnixMilli(), LastSeen: Noon.UnixMilli()})
			}
		}
		for _, shard := range []ident.ShardID{ident.CircleShard, AdaShard} {
			st.Shards = append(st.Shards, raftnode.ShardStatus{Shard: shard, LocalReplicaID: ident.ReplicaID(i), IsLeader: i == 1, Term: 3, LeaderBox: BoxID(1)})
		}
		f.BoxStatuses = append(f.BoxStatuses, st)
		if i > 1 {
			f.PeerLinks = append(f.PeerLinks, p2papi.LinkStatus{Box: BoxID(i), State: p2papi.LinkDirect, StateChangedAt: Noon.Add(-time.Hour)})
		}
	}
	for s := range f.BoxStatuses[0].Shards {
		for i := 1; i <= n; i++ {
			f.BoxStatuses[0].Shards[s].Members = append(f.BoxStatuses[0].Shards[s].Members,
				raftnode.MemberStatus{ReplicaID: ident.ReplicaID(i), Box: BoxID(i), IsVoter: true, Online: true, ProgressKnown: true})
		}
	}
	return f
}

// WithOfflineBox changes f so that box n has been offline for two hours.
func WithOfflineBox(f rules.Facts, n int) rules.Facts {
	f.BoxStatuses[0].OtherBoxes[n-2] = raftnode.BoxStatus{Box: BoxID(n), LastSeen: Noon.Add(-2 * time.Hour).UnixMilli()}
	f.PeerLinks[n-2] = p2papi.LinkStatus{Box: BoxID(n), State: p2papi.LinkDown, StateChangedAt: Noon.Add(-2 * time.Hour)}
	for s := range f.BoxStatuses[0].Shards {
		f.BoxStatuses[0].Shards[s].Members[n-1].Online = false
	}
	for i, st := range f.BoxStatuses {
		if st.Box == BoxID(n) {
			f.BoxStatuses = append(f.BoxStatuses[:i:i], f.BoxStatuses[i+1:]...)
			break
		}
	}
	return f
}

// FactsWithModifiedLeaderStatus returns the facts of three healthy houses, with change applied to the
// leader's status of ada's space.
func FactsWithModifiedLeaderStatus(change func(*raftnode.ShardStatus)) rules.Facts {
	f := HealthyFacts(3)
	change(&f.BoxStatuses[0].Shards[1])
	return f
}

// MakeFollowerLag makes the second replica trail the leader.
func MakeFollowerLag(s *raftnode.ShardStatus) { s.Members[1].EntriesBehind = 4 }

// CheckGolden compares got with the file testdata/name. If REDHEN_UPDATE is set, it rewrites the
// file first.
func CheckGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if os.Getenv("REDHEN_UPDATE") != "" {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(want), got); d != "" {
		t.Error(d)
	}
}
