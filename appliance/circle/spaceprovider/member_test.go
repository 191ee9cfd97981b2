//go:build long

package spaceprovider_test

import (
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

func TestFolderShare_ReportsAndRestoresWhatIsTaken(t *testing.T) {
	withShare(t, secondReplica, func(e shareEnv) {
		ctx, none, fs := e.t.Context(), space.WriteOptions{}, e.open(e.share)
		anna, bert := e.oak.LoggedInBrowser("anna"), e.box.LoggedInBrowser("bert")
		secret := e.put(e.own, "/Private/Recipes/cakes/secret.txt", "hers")
		e.put(e.own, "/Private/Recipes/leaving.txt", "leaving")
		e.WaitSettled()
		e.put(fs, "/cakes/contract.txt", "his")
		e.ok(fs.Move(ctx, "/soup.txt", "/stew.txt", space.MoveOptions{}))
		e.ok(fs.Remove(ctx, "/stew.txt", none))
		e.WaitSettled()
		e.ok(e.own.Remove(ctx, "/Private/Recipes/cakes", none))
		e.ok(e.own.Move(ctx, "/Private/Recipes/leaving.txt", "/Private/destination.txt", space.MoveOptions{}))
		e.WaitSettled()
		anna.Get("/shared/activity").WantText("bert deleted a file from “Recipes”", "bert renamed a file in “Recipes”")
		bert.Get("/shared/activity").WantText("deleted a folder from “Recipes”", "moved a file out of “Recipes”").
			WantNo("destination.txt", "leaving.txt", "cakes", "secret.txt", "stew.txt")
		bert.Get("/removed/"+e.share.SpaceName).WantText("contract.txt", "stew.txt").WantNo("secret.txt")
		e.wantErr("the owner's file", errOf(fs.RestoreFromTrash(ctx, secret.NodeID, none)), space.ErrNotFound)

		app := e.appRequest()
		const ask = `<propfind xmlns="DAV:"><prop><trashbin-original-location xmlns="http://nextcloud.org/ns"/></prop></propfind>`
		listing := app("PROPFIND", "/remote.php/dav/trashbin/bert/trash/", ask)
		href := regexp.MustCompile(`/remote[^<]*contract[^<]*`).FindString(listing)
		if !strings.Contains(listing, ">Recipes (anna)/cakes/contract.txt<") || strings.Contains(listing, "secret") {
			t.Fatalf("the app's trash is %s", listing)
		}
		app("MOVE", href, "")
		e.wantFile(fs, "/cakes/contract.txt", "his")
		e.wantErr("beside the restored file", errOf(fs.Stat(ctx, "/cakes/secret.txt")), space.ErrNotFound)

		e.must(albumsOf(e.oak).SoftDelete(ctx, e.anna, e.share.SpaceName))
		bert.WaitForText("/shared/activity", "anna stopped sharing “Recipes” with you")
		time.Sleep(time.Minute)
		e.shareFolder("/Private/Recipes")
		bert.Get("/shared/activity").WantNo("@activity.unshared|name=anna|title=Recipes", "@activity.moved-out.one|name=anna|title=Recipes")
		e.ok(e.own.Remove(ctx, "/Private/Recipes", none))
		bert.WaitForText("/shared/activity", "“Recipes”, which The person anna shared with you, was deleted")
	})
}

func TestFolderShare_MemberRestoresOwnFilesFromADeletedFolder(t *testing.T) {
	withShare(t, noReplica, func(e shareEnv) {
		ctx, none, fs := e.t.Context(), space.WriteOptions{}, e.open(e.share)
		bert, thesis := e.box.LoggedInBrowser("bert"), strings.Repeat("a long text ", 100_000)
		soup := e.stat(fs, "/soup.txt")
		e.put(fs, "/drafts/thesis.txt", thesis)
		letter := e.put(fs, "/letter.txt", "letter")
		e.WaitSettled()
		bert.Get("/shared").WantNo("@deleted-share.title")
		e.ok(e.own.Remove(ctx, "/Private/Recipes/letter.txt", none))
		e.ok(e.own.Remove(ctx, "/Private", none))
		bert.WaitForText("/shared", "@deleted-share.title")
		bert.Get("/removed/bert").WantText("@deleted-share.title").WantNo("@removed.empty")
		list := bert.Get("/shared").Click("@deleted-share.title").WantText("drafts/thesis.txt", "letter.txt").WantNo("soup.txt", "secret.txt", pagetest.Verbatim("Private"))

		restore := func(b *appliancetest.Browser, file space.Info) pagetest.Response {
			return b.PostForm("/albums/restore", "space", e.share.SpaceName, "pick", file.NodeID.String())
		}
		restore(bert, soup).WantStatus(http.StatusNotFound)
		restore(e.box.LoggedInBrowser("cleo"), letter).WantStatus(http.StatusNotFound)
		restore(bert, letter).WantText("@selection.undone.one", "letter.txt").WantNo("drafts")
		list.Submit("@deleted-share.all").WantText("@selection.undone|n=2").WantNo("letter (2).txt")
		e.wantErr("the owner's folder", errOf(e.own.Stat(ctx, "/Private")), space.ErrNotFound)

		e.WaitSettled()
		e.oak.Machine.SetUnplugged(true)
		bert.Get("/albums/restore").WantText("@deleted-share.unavailable")
		e.oak.Machine.SetUnplugged(false)
		e.WaitSettled()
		own := testkit.Value(e.box.Space(ctx, e.bert, "bert"))
		e.wantFile(own, "/Recipes (restored)/drafts/thesis.txt", thesis)
		e.wantFile(own, "/Recipes (restored)/letter.txt", "letter")

		e.must(albumsOf(e.oak).SetShareMembers(ctx, *e.share.Share, circlestate.SpaceMember{Account: e.bert}))
		bert.WaitForText("/albums/restore", "@deleted-share.none")
	})
}

// appRequest returns a function that sends a request as bert's Nextcloud app, and returns the body.
func (e shareEnv) appRequest() func(method, path, body string) string {
	password, err := e.box.Circle().IssueAppPasswordForClient(e.t.Context(), "bert", "app")
	e.must(err)
	r := http.Request{Header: http.Header{}}
	r.SetBasicAuth("bert", password)
	return func(method, path, body string) string {
		return e.box.NewBrowser().Do(method, path, strings.NewReader(body), "Authorization", r.Header.Get("Authorization"), "Depth", "1").Body
	}
}

const quotaUnit = 100_000

func TestMemberQuota_BoundsWhatIsStoredWithOthers(t *testing.T) {
	withShare(t, noReplica, func(e shareEnv) {
		ctx, none, fs := e.t.Context(), space.WriteOptions{}, e.open(e.share)
		members := []circlestate.SpaceMember{{Account: e.bert, Permission: circlestate.PermissionAdd}}
		summer, err := albumsOf(e.oak).CreateAlbum(ctx, e.anna, album.CreateOptions{Title: "Summer", Members: members})
		e.must(err)
		keeper, err := e.oak.Circle().Account("keeper")
		e.must(err)
		e.must(e.oak.Circle().UpdateBoxSettings(ctx, keeper.ID, func(s *circlestate.BoxSettings) {
			s.AccountQuotas = map[ident.AccountID]int64{e.bert: 4*quotaUnit + quotaUnit/2}
		}))
		e.WaitSettled()
		own, err := e.box.Space(ctx, e.bert, "bert")
		e.must(err)
		wantRefusal := func(what string, err error, isMemberWrite bool) {
			t.Helper()
			if refusal, ok := errors.AsType[*space.OwnerQuotaError](err); !ok || refusal.IsMemberWrite != isMemberWrite {
				t.Errorf("%s: got %v, want bert's own limit", what, err)
			}
		}
		upload := func(fs *space.FS) error {
			return errOf(fs.Put(ctx, "/more", strings.NewReader(strings.Repeat("x", quotaUnit)), space.PutOptions{}))
		}

		e.put(own, "/own", strings.Repeat("a", quotaUnit))
		e.put(e.open(summer), "/photo", strings.Repeat("b", quotaUnit))
		e.put(fs, "/big", strings.Repeat("c", quotaUnit))
		e.put(fs, "/big", strings.Repeat("d", quotaUnit))
		wantRefusal("before a count", upload(fs), true)
		e.ok(fs.Remove(ctx, "/big", none))
		time.Sleep(10 * time.Second)
		wantRefusal("in the folder", upload(fs), true)
		wantRefusal("in the album", upload(e.open(summer)), true)
		wantRefusal("in his own files", upload(own), false)
		wantRefusal("a copy", errOf(fs.CopyFrom(ctx, own, "/own", "/copy", space.CopyOptions{})), true)
		atOak, err := e.oak.Space(ctx, e.bert, e.share.SpaceName)
		e.must(err)
		wantRefusal("at another box", upload(atOak), true)
		if usage, err := fs.Usage(ctx); err != nil || usage.AvailableBytes != quotaUnit/2 {
			t.Errorf("the folder reports %+v, %v", usage, err)
		}
		for _, b := range e.Boxes() {
			if q := b.RaftNode().UserQuotas()[e.bert]; q.UsedBytes != 4*quotaUnit || q.BytesAsMember != 3*quotaUnit {
				t.Errorf("the quota is %+v", q)
			}
		}
		e.box.LoggedInBrowser("bert").Get("/storage").WantText("@storage.as-member|size=300 kB")
		e.must(upload(e.own))

		e.oak.Machine.SetUnplugged(true)
		time.Sleep(time.Minute)
		wantRefusal("in a house that is cut off", upload(atOak), true)
		e.oak.Machine.SetUnplugged(false)
		e.WaitSettled()
		e.must(albumsOf(e.oak).Leave(ctx, e.bert, summer.SpaceName))
		time.Sleep(10 * time.Second)
		e.must(upload(fs))
	})
}
