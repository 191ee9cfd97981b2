package appliancetest_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

const sharedWithRobin = "/shared/people/robin"

// sharer creates and shares things in the name of one user.
type sharer struct {
	t     *testing.T
	box   *appliancetest.Box
	login string
	id    ident.AccountID
}

func newSharer(t *testing.T, box *appliancetest.Box, login string) sharer {
	return sharer{t, box, login, appliancetest.MustAccountID(t, box, login)}
}

func (s sharer) as(permission circlestate.Permission) circlestate.SpaceMember {
	return circlestate.SpaceMember{Account: s.id, Permission: permission}
}

func (s sharer) files() *space.FS { return testkit.Value(s.box.OpenUserSpace(s.t.Context(), s.login)) }

func (s sharer) album(title string, members ...circlestate.SpaceMember) album.Album {
	return testkit.Value(albumsOf(s.box).CreateAlbum(s.t.Context(), s.id, album.CreateOptions{Title: title, Members: members}))
}

func (s sharer) folder(path string, members ...circlestate.SpaceMember) {
	testkit.Value(s.files().EnsureFolder(s.t.Context(), path))
	testkit.Value(albumsOf(s.box).ShareFolder(s.t.Context(), s.id, path, members))
}

func (s sharer) collection(kind organizer.CollectionKind, name string, editors ...sharer) organizer.Collection {
	ctx := s.t.Context()
	created := testkit.Value(organizerOf(s.box).CreateCollection(ctx, s.files(), kind, name, nil))
	for _, c := range testkit.Value(organizer.OwnCollections(ctx, s.files(), kind)) {
		if c.NodeID != created.Info.NodeID {
			continue
		}
		access := map[ident.AccountID]organizer.Access{}
		for _, editor := range editors {
			access[editor.id] = organizer.AccessEdit
		}
		must(s.t, organizerOf(s.box).SetAccess(ctx, c, access))
		return c
	}
	s.t.Fatalf("%s was not created", name)
	return organizer.Collection{}
}

// received returns the titles of everything that others share with the user, as the given box sees it.
func (s sharer) received(box *appliancetest.Box) string {
	s.box = box
	titles := appliancetest.ReadCircleState(s.t, box, func(v circlestate.View) (list []string) {
		for _, sp := range append(v.SpacesOf(s.id), v.FolderShares(s.id)...) {
			if sp.OwnerID != s.id {
				list = append(list, sp.Title+sp.Name)
			}
		}
		for _, library := range v.Libraries() {
			if library.Member.Account == s.id {
				list = append(list, "library")
			}
		}
		return list
	})
	for _, kind := range []organizer.CollectionKind{organizer.KindCalendar, organizer.KindAddressBook} {
		for _, c := range testkit.Value(organizerOf(s.box).SharedCollections(s.t.Context(), s.files(), kind)) {
			titles = append(titles, c.Title)
		}
	}
	return strings.Join(titles, "\n")
}

func listWithID(r pagetest.Response, id string) string {
	_, list, _ := strings.Cut(r.Body, `id="`+id+`"`)
	return pagetest.Between(list, "", "</ul>")
}

func TestSharedWith_StopsEveryKindAtEveryBox(t *testing.T) {
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bert"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, mill := v.T, v.T.Context(), boxes[0]
		anna, bert, robin := newSharer(t, mill, "anna"), newSharer(t, mill, "bert"), newSharer(t, mill, "robin")
		views := []circlestate.SpaceMember{robin.as(circlestate.PermissionView), bert.as(circlestate.PermissionView)}
		anna.album("Wedding <b>", views...)
		deletedAlbum := anna.album("Deleted album", views...)
		must(t, albumsOf(mill).SoftDelete(ctx, anna.id, deletedAlbum.SpaceName))
		anna.folder("/Taxes", views...)
		anna.folder("/Old folder", views...)
		oldFolder := testkit.Value(anna.files().Stat(ctx, "/Old folder"))
		testkit.Value(anna.files().Remove(ctx, "/Old folder", space.WriteOptions{}))
		mill.MustWrite("anna", "/will.txt", []byte("All to the hens."))
		testkit.Value(albumsOf(mill).ShareFolder(ctx, anna.id, "/will.txt", views))
		must(t, albumsOf(mill).ShareLibrary(ctx, anna.id, robin.id, time.Time{}))
		family := anna.collection(organizer.KindCalendar, "Family", robin, bert)
		anna.collection(organizer.KindAddressBook, "Neighbours", robin)
		oldCalendar := anna.collection(organizer.KindCalendar, "Old calendar", robin)
		testkit.Value(anna.files().Remove(ctx, oldCalendar.Path, space.WriteOptions{}))
		blog := testkit.Value(sitesOf(mill).Create(ctx, anna.id, site.CreateOptions{Title: "Egg blog"}))
		must(t, sitesOf(mill).SetMemberPermission(ctx, anna.id, blog.Name, robin.as(circlestate.PermissionManage)))
		testkit.Value(bucketsOf(mill).Create(ctx, anna.id, "pails", false))
		must(t, bucketsOf(mill).SetRole(ctx, anna.id, "pails", robin.id, "write"))
		testkit.Value(servicesOf(mill).Create(ctx, anna.id, "wiki", service.Change{}))
		must(t, servicesOf(mill).AddManager(ctx, anna.id, "wiki", robin.id))
		again := testkit.Value(mill.Circle().InviteUser(ctx, anna.id, "", "the person ROBIN"))
		forKim := testkit.Value(mill.Circle().InviteUser(ctx, anna.id, "", "Kim"))

		// None of this is Anna's to stop.
		bert.album("Choir trip", anna.as(circlestate.PermissionManage), robin.as(circlestate.PermissionView))
		bert.album("Not for Anna", robin.as(circlestate.PermissionView))
		bert.collection(organizer.KindCalendar, "Rehearsals", anna, robin)
		hike := bert.album("Hike", anna.as(circlestate.PermissionAdd), robin.as(circlestate.PermissionView))
		inHike := testkit.Value(albumsOf(mill).UserFS(anna.id, hike.SpaceName))
		testkit.Value(inHike.Put(ctx, "/hill.jpg", bytes.NewReader(appliancetest.PhonePhoto(1)), space.PutOptions{}))
		must(t, albumsOf(mill).SetMemberPermission(ctx, bert.id, hike.SpaceName, anna.as(circlestate.PermissionView)))
		robin.folder("/Recipes", anna.as(circlestate.PermissionAdd))
		mill.MustWrite("anna", "/flyer.txt", []byte("Eggs for sale."))
		page := mill.LoggedInBrowser("anna")
		page.PostForm("/links/new", "space", "anna", "path", "flyer.txt", "look", "on")
		testkit.Value(shareLinksOf(mill).CreateForCalendar(ctx, sharelink.CalendarRef{Owner: anna.id, Folder: family.NodeID}))
		time.Sleep(time.Minute) // the share of the deleted folder is suspended

		stoppable := []string{
			"Wedding &lt;b&gt;", "Deleted album", "Taxes", "Old folder", "will.txt", "@shared-with.photos", "Family", "Neighbours",
			"Old calendar", "Egg blog", "pails", "wiki",
		}
		remaining := []string{"Choir trip", "Rehearsals", "Recipes", "flyer.txt", "Family", "Egg blog", "@shared-with.circle", "@shared-with.added-photos.one"}
		remaining = append(remaining, "@shared-with.invitation.named") // it may be for a namesake
		page.Get("/circle/people/robin").Click("@shared-with.link-text").WantText("@shared-with.title|name=The person robin")
		before := page.Get("/shared").Click("@shared-with.people.teaser").Click("The person robin")
		before.WantNo("Not for Anna", "Kim", "@shared-with.keeper", "@shared-with.incomplete")
		pagetest.Want(t, listWithID(before, "stoppable"), stoppable...)
		pagetest.WantNo(t, listWithID(before, "stoppable"), "Choir trip", "Rehearsals", "Recipes", "flyer.txt")
		pagetest.Want(t, listWithID(before, "remaining"), remaining...)
		for _, url := range before.Matches(`href="([^"]+)"><span class="thumb">`) {
			page.Get(url).WantStatus(200)
		}

		after := before.Submit("@shared-with.stop.yes")
		after.WantText("@shared-with.done|n=12", "@shared-with.done.program|title=wiki", "@shared-with.done.remaining", "@shared-with.nothing")
		after.WantNo("@shared-with.done.pending", "@shared-with.done.offline.one", "@shared-with.stop.yes")
		pagetest.Want(t, listWithID(after, "remaining"), remaining...)

		// Restoring what was deleted gives Robin nothing back.
		must(t, albumsOf(mill).Undelete(ctx, anna.id, deletedAlbum.SpaceName))
		testkit.Value(anna.files().RestoreFromTrash(ctx, oldFolder.NodeID, space.WriteOptions{}))
		testkit.Value(anna.files().RestoreFromTrash(ctx, oldCalendar.NodeID, space.WriteOptions{}))
		time.Sleep(time.Minute)
		for _, box := range boxes {
			left := robin.received(box)
			pagetest.Want(t, left, "Choir trip", "Not for Anna", "Hike", "Rehearsals")
			if count := len(strings.Split(left, "\n")); count != 4 {
				t.Errorf("at %s, Robin still has:\n%s", box.Name, left)
			}
			pagetest.Want(t, bert.received(box), "Wedding", "Deleted album", "Taxes", "Old folder", "will.txt", "Family")
		}
		_, isAgainOpen := mill.Circle().LookupInvitation(again.Code)
		_, isKimsOpen := mill.Circle().LookupInvitation(forKim.Code)
		if !isAgainOpen || !isKimsOpen {
			t.Errorf("Robin's invitation is open: %v, and Kim's: %v", isAgainOpen, isKimsOpen)
		}
		page.Get("/shared/people/bert").WantText("@shared-with.keeper.text|name=The person bert")
		page.Get("/shared/people/anna").WantStatus(404)
		page.PostForm("/shared/people/nobody").WantStatus(404)
	})
}

func TestSharedWith_SaysWhereSharingHasNotStopped(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bert", "carl"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, elm := v.T, boxes[0], boxes[2]
		anna, robin := newSharer(t, mill, "anna"), newSharer(t, mill, "robin")
		anna.folder("/Taxes", robin.as(circlestate.PermissionView))
		anna.collection(organizer.KindCalendar, "Family", robin)
		v.WaitSettled()
		atElm := elm.LoggedInBrowser("anna")
		elm.Machine.SetUnplugged(true)
		time.Sleep(time.Minute)

		refused := atElm.Get(sharedWithRobin).WantText("@shared-with.stale").Submit("@shared-with.stop.yes")
		refused.WantText("@refusal.needs-house~Another house needs to be online").WantNo("@shared-with.done")
		pagetest.Want(t, listWithID(refused, "stoppable"), "Taxes", "Family")

		mill.LoggedInBrowser("anna").PostForm(sharedWithRobin).WantText("@shared-with.done|n=2", "@shared-with.done.offline.one|boxes=elm")
		elm.Machine.SetUnplugged(false)
		v.WaitUntil("the third box has caught up", 5*time.Minute, func() bool { return robin.received(elm) == "" })
	})
}

func TestSharedWith_KeepsInvitationOfNamesakeAndNamesLinkOfSite(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, mill := v.T, v.T.Context(), boxes[0]
		anna := newSharer(t, mill, "anna")
		namesake := testkit.Value(mill.Circle().InviteUser(ctx, anna.id, "robin2", "The person robin"))
		blog := testkit.Value(sitesOf(mill).Create(ctx, anna.id, site.CreateOptions{Title: "Egg blog"}))
		must(t, sitesOf(mill).SetAudience(ctx, anna.id, blog.Name, circlestate.AudienceLinkHolders))

		after := mill.LoggedInBrowser("anna").PostForm(sharedWithRobin)
		if _, isOpen := mill.Circle().LookupInvitation(namesake.Code); !isOpen {
			t.Error("the invitation of another person with the same name was revoked")
		}
		pagetest.Want(t, listWithID(after, "remaining"), "@shared-with.invitation.named", "@shared-with.circle-and-link")
	})
}

func TestSharedWith_CalendarThatIsMovedBackHasNoStoppedMember(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, mill := v.T, v.T.Context(), boxes[0]
		anna, robin := newSharer(t, mill, "anna"), newSharer(t, mill, "robin")
		moved := anna.collection(organizer.KindCalendar, "Football", robin)
		testkit.Value(anna.files().Move(ctx, moved.Path, "/Football", space.MoveOptions{}))
		page := mill.LoggedInBrowser("anna")
		page.PostForm(sharedWithRobin).WantText("@shared-with.done.one")

		testkit.Value(anna.files().Move(ctx, "/Football", moved.Path, space.MoveOptions{}))
		for _, c := range testkit.Value(organizer.OwnCollections(ctx, anna.files(), organizer.KindCalendar)) {
			if c.IsShared() {
				t.Errorf("%s still has a member", c.Title)
			}
		}
		page.Get(sharedWithRobin).WantNo("Football")
	})
}

func TestSharedWith_RestoredCalendarCanBeSharedAgain(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx, mill := v.T, v.T.Context(), boxes[0]
		anna, robin := newSharer(t, mill, "anna"), newSharer(t, mill, "robin")
		calendar := anna.collection(organizer.KindCalendar, "Football", robin)
		settings, robinIsTicked := "/calendar/settings?in="+calendar.Name, `name="was" value="`+string(robin.id)
		page := mill.LoggedInBrowser("anna")
		page.Get(settings).WantHTML(robinIsTicked)

		testkit.Value(anna.files().Remove(ctx, calendar.Path, space.WriteOptions{}))
		page.PostForm(sharedWithRobin).WantText("@shared-with.done.one")
		testkit.Value(anna.files().RestoreFromTrash(ctx, calendar.NodeID, space.WriteOptions{}))
		if strings.Contains(page.Get(settings).WantStatus(200).Body, robinIsTicked) {
			t.Error("the settings show Robin as a member")
		}

		page.Get(settings).Submit("@album.people.do", "who", string(robin.id))
		page.Get(settings).WantHTML(robinIsTicked)
	})
}
