//go:build long

package appliancetest_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/appliance/health/status"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// shareWithEditors shares a new folder of the owner, and returns the name of the share.
func shareWithEditors(t *testing.T, box *appliancetest.Box, owner, path string, editors ...string) string {
	testkit.Value(testkit.Value(box.OpenUserSpace(t.Context(), owner)).EnsureFolder(t.Context(), path))
	var members []circlestate.SpaceMember
	for _, login := range editors {
		members = append(members, circlestate.SpaceMember{Account: appliancetest.MustAccountID(t, box, login), Permission: circlestate.PermissionAdd, CanEdit: true})
	}
	return testkit.Value(albumsOf(box).ShareFolder(t.Context(), appliancetest.MustAccountID(t, box, owner), path, members)).SpaceName
}

// TestMemberStatus_CoversUploadsUntilTheMemberDismissesTheirLoss follows a member's upload that does
// not fit at the only friend through her removal from the share, a fire and a takeover.
func TestMemberStatus_CoversUploadsUntilTheMemberDismissesTheirLoss(t *testing.T) {
	withQuotaEnv(t, 2, func(w *appliancetest.Env, boxes []*appliancetest.Box) {
		t := w.T.(*testing.T)
		oak, mill := boxes[0], boxes[1]
		oak.AddAccount("eddi")
		share := shareWithEditors(t, oak, "ada", "/Family", "zoe", "eddi")
		w.WaitForReplication(2, 5*time.Minute)
		zoeID := appliancetest.MustAccountID(t, oak, "zoe")
		appliancetest.RewindFiles{t, testkit.Value(oak.Space(t.Context(), zoeID, share))}.MustPut("/thesis.bin", string(appliancetest.RandomBytes(1, 16<<20)))
		oak.LoggedInBrowser("zoe").Get("/").WantNo("@summary.safe")
		time.Sleep(20 * time.Second)
		must(t, albumsOf(oak).SetMemberPermission(t.Context(), appliancetest.MustAccountID(t, oak, "ada"), share, circlestate.SpaceMember{Account: zoeID}))
		for _, box := range boxes {
			box.LoggedInBrowser("zoe").Get("/").WantText("@summary.shared").WantNo("@summary.safe")
			box.LoggedInBrowser("zoe").Get("/storage").WantText("@storage.backup.waiting")
			box.LoggedInBrowser("eddi").Get("/").WantText("@summary.safe")
		}

		oak.Destroy()
		time.Sleep(time.Minute)
		mill.Crash()
		mill.Start()
		time.Sleep(time.Minute)
		must(t, mill.Circle().TakeOver(t.Context(), []string{"Oak Street"}, "bert", appliancetest.PasswordFor("bert")))
		time.Sleep(15 * time.Second)
		zoe := mill.LoggedInBrowser("zoe")
		zoe.Get("/circle").WantText("@summary.stranded.one", "@fault.writes-stranded.do")
		mill.LoggedInBrowser("eddi").Get("/circle").WantNo("@summary.stranded.one", "@fault.writes-stranded.do")

		mill.LoggedInBrowser("ada").Get("/circle/missing").Submit("@stranded.button").WantNo("@backlog.removed.one")
		zoe.Get("/circle").WantText("@fault.writes-stranded.do")
		zoe.Get("/").WantText("@summary.stranded.one").Click("@home.do.lost").WantText("@stranded.shared", "@backlog.removed.one").
			Submit("@stranded.button").WantText("@stranded.done").WantNo("@summary.stranded.one")
		zoe.Get("/circle").WantNo("@fault.writes-stranded.do")
	})
}

func TestMemberStatus_NamesLostFilesAsTheMemberKnowsThem(t *testing.T) {
	withSingleBox(t, func(t *testing.T, b singleBoxEnv) {
		b.AddAccount("zoe")
		b.AddAccount("eddi")
		share := shareWithEditors(t, b.Box, "ada", "/Outer/Family", "zoe", "eddi")
		member := appliancetest.RewindFiles{t, testkit.Value(b.Space(t.Context(), appliancetest.MustAccountID(t, b.Box, "zoe"), share))}
		member.MustPut("/thesis.bin", string(appliancetest.RandomBytes(2, 50_000)))
		member.MustPut("/draft.bin", string(appliancetest.RandomBytes(3, 50_000)))
		owner := testkit.Value(b.OpenUserSpace(t.Context(), "ada"))
		testkit.Value(owner.Move(t.Context(), "/Outer/Family/draft.bin", "/Outer/evidence.bin", space.MoveOptions{}))
		b.Stop()
		for range 3 {
			b.must(os.Remove(b.lastMatchingFile(statedir.ChunksDir + "/??/*")))
		}
		b.Start()

		r := b.reportAfterDelay()
		if got := r.SummaryFor(nil, "zoe", false); !strings.HasPrefix(got.Text, "2 files") || got.Note != "Check “Family/thesis.bin”." {
			t.Errorf("the author reads %+v", got)
		}
		if got := r.SummaryFor(nil, "eddi", false); got.Safety == status.LevelCritical || len(r.VisibleFaultsFor("eddi", false)) > 0 {
			t.Errorf("a member without files reads %+v, and %+v", got, r.VisibleFaultsFor("eddi", false))
		}
		if len(r.VisibleFaultsFor("zoe", false)) != 1 || len(r.LostFilePaths("ada")) != 3 {
			t.Errorf("the author sees the faults %+v, and the owner the files %q", r.VisibleFaultsFor("zoe", false), r.LostFilePaths("ada"))
		}
	})
}
