package appliancetest_test

import (
	"archive/zip"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// giveRobinEveryKindOfData also gives Anna data that she does not share with Robin.
func giveRobinEveryKindOfData(t *testing.T, box *appliancetest.Box) {
	ctx, anna, robin := t.Context(), appliancetest.MustAccountID(t, box, "anna"), appliancetest.MustAccountID(t, box, "robin")
	put := func(user ident.AccountID, spaceName, path, prop, value string) *space.FS {
		files, err := box.Space(ctx, user, spaceName)
		must(t, err)
		_, err = files.Put(ctx, path, strings.NewReader("content of "+path), space.PutOptions{Props: map[string][]byte{prop: []byte(value)}})
		must(t, err)
		return files
	}
	newAlbum := func(owner ident.AccountID, opt album.CreateOptions) string {
		a, err := albumsOf(box).CreateAlbum(ctx, owner, opt)
		must(t, err)
		return a.SpaceName
	}
	robinsFiles, annasFiles := put(robin, "robin", "/own.jpg", photometa.CaptionProp, "Eggs"), put(anna, "anna", "/secret.txt", "note", "x")
	summer := newAlbum(anna, album.CreateOptions{Title: "Summer / 24", Members: []circlestate.SpaceMember{{Account: robin, Permission: circlestate.PermissionAdd}}})
	put(anna, summer, "/beach.jpg", "note", "x")
	put(anna, summer, "/annas-hidden.jpg", photometa.VisibilityProp, "hidden")
	put(robin, summer, "/robins-hidden.jpg", photometa.VisibilityProp, "hidden")
	reactions, err := album.NewReactionStore(albumsOf(box), time.Now).ForFile(ctx, robin, summer, "/beach.jpg")
	must(t, err)
	must(t, reactions.SetHeart(ctx, true))
	must(t, reactions.AddComment(ctx, "What a day", time.Now()))
	put(anna, newAlbum(anna, album.CreateOptions{Title: "Private"}), "/private.jpg", "note", "x")
	put(robin, newAlbum(robin, album.CreateOptions{Title: "Recipes", IsSharedFolder: true}), "/cake", "note", "x")
	blog, err := sitesOf(box).Create(ctx, robin, site.CreateOptions{Title: "My hens"})
	must(t, err)
	put(robin, blog.Name, site.PublicDir+"/hen.jpg", photometa.CaptionProp, "not public")

	choir, err := organizerOf(box).AddCollection(ctx, annasFiles, organizer.KindCalendar, "Choir", "#112233", "")
	must(t, err)
	_, err = organizerOf(box).Put(ctx, annasFiles, choir, "a.ics", []byte("BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:a\r\nSUMMARY:Rehearsal\r\nDTSTART:20300101T190000Z\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"), organizer.Preconditions{})
	must(t, err)
	must(t, organizerOf(box).SetAccess(ctx, choir, map[ident.AccountID]organizer.Access{robin: organizer.AccessView}))
	friends, err := organizerOf(box).AddCollection(ctx, robinsFiles, organizer.KindAddressBook, "Friends", "#112233", "")
	must(t, err)
	_, err = organizerOf(box).Put(ctx, robinsFiles, friends, "a.vcf", []byte("BEGIN:VCARD\r\nVERSION:3.0\r\nUID:a\r\nFN:Wren\r\nEND:VCARD\r\n"), organizer.Preconditions{})
	must(t, err)

	for name, owner := range map[string]ident.AccountID{"backups": robin, "annas": anna} {
		_, err = bucketsOf(box).Create(ctx, owner, name, false)
		must(t, err)
	}
	_, err = servicesOf(box).Create(ctx, robin, "wiki", service.Change{})
	must(t, err)
	for _, o := range [][2]string{{"backups", catalog.ObjectPrefix + "data/sha256:1"}, {"annas", catalog.ObjectPrefix + "a"}, {"wiki", catalog.ObjectPrefix + "db"}, {"wiki", catalog.SetAsidePrefix + "Oak/db"}} {
		b, err := bucketsOf(box).ByName(ctx, o[0])
		must(t, err)
		content, err := box.RaftNode().Space(b.ID).UploadObject(ctx, strings.NewReader(strings.Repeat(o[1], 10_000)), 0)
		must(t, err)
		_, err = box.RaftNode().Space(b.ID).WriteObjects(ctx, b.OwnerID, raftnode.ObjectWrite{Put: &catalog.Object{Name: o[1], Content: content, Metadata: map[string][]byte{"content-type": []byte("text/csv"), ":upload": []byte("1")}}})
		must(t, err)
	}
}

func TestExport_HasEverythingAtTheLastEncryptedBox(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithEncryptableCircle(t, testFeatures, func(v appliancetest.EncryptableCircle) {
		t := v.T
		v.WaitSettled()
		code := v.EnableLocking(v.Mill)
		giveRobinEveryKindOfData(t, v.Mill)
		v.WaitForReplication(2, 5*time.Minute)
		v.WaitSettled()
		v.Mill.Destroy()
		restartAndUnlockOak(v, code)

		robin := v.Oak.LoggedInBrowser("robin")
		robin.Get("/me").Find("link", "@export.button")
		whole := robin.Get("/me/export")
		body := whole.Body
		time.Sleep(time.Minute)
		if robin.Do("GET", "/me/export", nil, "Range", "bytes=500-", "If-Range", whole.Header.Get("ETag")).WantStatus(206).Body != body[500:] {
			t.Error("the resumed export differs")
		}
		archive, err := zip.NewReader(strings.NewReader(body), int64(len(body)))
		must(t, err)
		var names []string
		for _, f := range archive.File {
			if !strings.HasSuffix(f.Name, "/") && !strings.HasPrefix(f.Name, "Files/Contacts/") {
				names = append(names, f.Name)
			}
		}
		want := []string{
			"About this export.txt", "Files/own.jpg", "Files/own.jpg.xmp", "Albums/Summer - 24/beach.jpg", "Albums/Summer - 24/beach.jpg.xmp",
			"Albums/Summer - 24/robins-hidden.jpg", "Albums/Summer - 24/robins-hidden.jpg.xmp", "Shared folders/Recipes/cake", "Calendars/Choir.ics", "Contacts/Friends.vcf",
			"Websites/My hens" + site.PublicDir + "/hen.jpg", "Buckets/backups/data/sha256_1", "Buckets/backups (metadata).jsonl",
			"Services/wiki/db", "Services/wiki (metadata).jsonl", "Services/wiki (set aside)/Oak/db", "Renamed items.txt",
		}
		if diff := cmp.Diff(want, names); diff != "" {
			t.Errorf("-want +got:\n%s", diff)
		}
		for name, texts := range map[string][]string{
			"Albums/Summer - 24/beach.jpg.xmp": {">Summer / 24<", "<xmp:Rating>5<", "The person robin: What a day", "<redhen:AlbumCopy>True<"}, "Calendars/Choir.ics": {"SUMMARY:Rehearsal"},
			"Buckets/backups (metadata).jsonl": {`{"content-type":"text/csv","key":"data/sha256:1"}`},
			"Contacts/Friends.vcf":             {"FN:Wren"}, "Services/wiki/db": {strings.Repeat("odb", 10_000)}, "Renamed items.txt": {"/Buckets/backups/data/sha256:1"},
		} {
			content, err := fs.ReadFile(archive, name)
			must(t, err)
			pagetest.Want(t, string(content), texts...)
		}
	})
}

func restartAndUnlockOak(v appliancetest.EncryptableCircle, code string) {
	v.Oak.Stop()
	v.Oak.Start()
	visitor := v.Oak.NewBrowser()
	visitor.WaitForText("/", "@lock.secret")
	visitor.PostForm("/unlock", "password", code).WantText("@lock.unlocked")
	v.Oak.WaitOpen()
}
