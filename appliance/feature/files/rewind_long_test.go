//go:build long

package files_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/files/space"
	"redhen/appliance/health/mail"
	"redhen/raftnode"
)

func TestRewind_UndoesBurstFromItsNotice(t *testing.T) {
	var mails appliancetest.FakeMailServer
	withRewindBox(t, mails.Send, func(t *testing.T, box *appliancetest.Box, files appliancetest.RewindFiles) {
		must(t, box.Core().Alerts.SetMailServer(t.Context(), appliancetest.MustAccountID(t, box, "ada"), mail.Server{Host: "smtp.example.org", FromAddress: "box@example.org"}))
		for _, login := range []string{"ada", "zoe"} {
			must(t, box.Core().Alerts.SetEmailAddress(t.Context(), appliancetest.MustAccountID(t, box, login), login+"@example.org"))
		}
		alerts := func(login string) (n int) {
			for _, m := range mails.EmailsTo(login) {
				n += strings.Count(m.Subject, "501")
			}
			return n
		}
		laptop, _, err := box.Circle().AddAppPassword(t.Context(), "zoe", "Laptop")
		must(t, err)
		browser := box.LoggedInBrowser("zoe")
		files.ForEachDoc(func(_ int, path string) (space.WriteResult, error) { return files.PutText(path, "original") })
		browser.Get("/").WantNo("@rewind.notice")

		original := files.Sizes()
		files.ForEachDoc(files.Scramble)
		damaged := files.Sizes()
		time.Sleep(5 * time.Second)
		box.LoggedInBrowser("ada").Get("/").WantNo("@rewind.notice")
		if alerts("zoe") != 1 || alerts("ada") != 0 {
			t.Errorf("the owner has %d alerts and the keeper %d; want 1 and 0", alerts("zoe"), alerts("ada"))
		}
		preview := browser.Get("/").WantText("@rewind.notice|count=501").Click("@rewind.notice.button")
		preview.WantText("@rewind.restored|count=167", "@rewind.reverted|count=167", "@rewind.moved|count=167").WantNo("@rewind.names.since")
		files.WantSizes("after the preview", damaged)
		preview.Submit("@rewind.title", "disconnect", laptop).WantText("@rewind.done")
		done := preview.Submit("@rewind.title").WantText("@rewind.done") // a second tap keeps the undo
		files.WantSizes("after the rewind", original)
		if acc, _ := box.Circle().Account("zoe"); len(acc.AppPasswords) != 0 {
			t.Error("the laptop is still connected")
		}
		done.Submit("@undo").WantText("@rewind.undone")
		files.WantSizes("after the undo", damaged)
		time.Sleep(5 * time.Second)
		browser.Get("/").WantNo("@rewind.notice")
	})
}

func TestRewind_NoticeCanBeDismissed(t *testing.T) {
	withRewindBox(t, nil, func(t *testing.T, box *appliancetest.Box, files appliancetest.RewindFiles) {
		files.MustPut("/all/first", "x")
		files.ForEachDoc(func(_ int, path string) (space.WriteResult, error) { return files.PutText("/all"+path, "x") })
		_, err := files.Remove(t.Context(), "/all", space.WriteOptions{})
		must(t, err)
		browser := box.LoggedInBrowser("zoe")
		browser.Get("/").Click("@rewind.notice.button").Submit("@rewind.dismiss").WantText("@rewind.dismissed")
		browser.Get("/").WantNo("@rewind.notice")
		browser.Get("/files/zoe").Click("@rewind.title").Click("@rewind.burst|count=502").WantText("@rewind.restored|count=503")
	})
}

func TestRewind_AtBoxWithoutReplicaAndWhileCutOff(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bert", "carl", "dora"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t := v.T
		v.WaitSettled()
		acc, err := boxes[0].Circle().Account("robin")
		must(t, err)
		hasReplica := func(b *appliancetest.Box) bool {
			return slices.ContainsFunc(b.NodeStatus().Shards, func(s raftnode.ShardStatus) bool { return s.Shard == acc.PersonalSpace && s.AppliedIndex > 0 })
		}
		holder := boxes[slices.IndexFunc(boxes, hasReplica)]
		other := boxes[slices.IndexFunc(boxes, func(b *appliancetest.Box) bool { return !hasReplica(b) })]
		other.MustWrite("robin", "/before.txt", []byte("scrambled"))
		done := other.LoggedInBrowser("robin").Get("/rewind/robin").Click("@rewind.burst.one").Submit("@rewind.title").WantText("@rewind.done")
		other.MustHaveFile("robin", "/before.txt", []byte("from before"))
		done.Submit("@undo").WantText("@rewind.undone")
		holder.WaitForFile("robin", "/before.txt", []byte("scrambled"), time.Minute)

		browser := holder.LoggedInBrowser("robin")
		preview := browser.Get("/rewind/robin").Click("@rewind.burst.one")
		for _, b := range boxes {
			if b != holder {
				b.Crash()
			}
		}
		preview.Submit("@rewind.title")
		time.Sleep(30 * time.Second)
		browser.Get("/rewinding/robin").WantText("@rewind.done")
		holder.MustHaveFile("robin", "/before.txt", []byte("from before"))
	})
}
