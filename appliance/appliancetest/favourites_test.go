package appliancetest_test

import (
	"maps"
	"net/http/cookiejar"
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

func TestNextcloud_FavouritesInAlbumsAreHearts(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		c.WaitSettled()
		jar, _ := cookiejar.New(nil) // never fails
		ctx, app, ada, zoe := t.Context(), desktopClient{t, jar}, lookUpAccountID(t, c.Oak, "ada"), lookUpAccountID(t, c.Oak, "zoe")
		member := circlestate.SpaceMember{Account: zoe, Permission: circlestate.PermissionAdd}
		wedding, err := albumsOf(c.Oak).CreateAlbum(ctx, ada, album.CreateOptions{Title: "Wedding", Members: []circlestate.SpaceMember{member}})
		must(t, err)
		const dir = "/Wedding (ada)"
		app.mustRequest(201, c.Oak, "MKCOL", dir+"/july", "")
		for _, name := range []string{"/app.jpg", "/page.jpg", "/old.jpg"} {
			app.mustRequest(201, c.Oak, "PUT", dir+name, name)
		}
		mark := func(name, value string) {
			t.Helper()
			app.mustRequest(207, c.Oak, "PROPPATCH", dir+name, wrapInXMLElement("d:propertyupdate", `<d:set><d:prop><oc:favorite>`+value+`</oc:favorite></d:prop></d:set>`))
		}
		wantFavourites := func(want ...string) {
			t.Helper()
			listed := app.listFolder(c.Oak, dir)
			maps.DeleteFunc(listed, func(_ string, row map[string]string) bool { return row["favorite"] != "1" })
			filter := wrapInXMLElement("oc:filter-files", clientPropsXML+`<oc:filter-rules><oc:favorite>1</oc:favorite></oc:filter-rules>`)
			for _, rows := range []map[string]map[string]string{listed, parseMultistatus(app.mustRequest(207, c.Oak, "REPORT", "/", filter))} {
				if got := slices.Sorted(maps.Keys(rows)); !slices.Equal(got, want) {
					t.Errorf("favourites: %q, want %q", got, want)
				}
			}
		}
		reactions := album.NewReactionStore(albumsOf(c.Oak), time.Now)
		wantHearts := func(name string, want int) {
			t.Helper()
			if counts, err := reactions.CountsByPath(ctx, ada, wedding.SpaceName); err != nil || counts[name].Hearts != want {
				t.Errorf("%s has %d hearts, want %d: %v", name, counts[name].Hearts, want, err)
			}
		}

		// An older release stores a favourite as a property of the file.
		sp, err := albumsOf(c.Oak).LookupActiveSpace(zoe, wedding.SpaceName, member.Permission)
		must(t, err)
		_, err = albumsOf(c.Oak).RestrictedFS(sp, zoe, member.Permission).SetProps(ctx, "/old.jpg", map[string][]byte{space.FavouriteProp: []byte("\n1")}, space.WriteOptions{})
		must(t, err)
		must(t, reactions.HeartsForUser(zoe, wedding.SpaceName).SetHeart(ctx, "/page.jpg", true))
		must(t, reactions.HeartsForUser(ada, wedding.SpaceName).SetHeart(ctx, "/page.jpg", true))
		mark("/app.jpg", "1")
		mark("/july", "1")
		wantHearts("/app.jpg", 1)
		wantFavourites(dir+"/app.jpg", dir+"/july/", dir+"/old.jpg", dir+"/page.jpg")

		for _, name := range []string{"/app.jpg", "/page.jpg", "/old.jpg", "/july"} {
			mark(name, "0")
		}
		wantHearts("/page.jpg", 1) // ada's heart stays
		wantFavourites()

		member.Permission = circlestate.PermissionView
		must(t, albumsOf(c.Oak).SetMemberPermission(ctx, ada, wedding.SpaceName, member))
		mark("/app.jpg", "1")
		wantFavourites(dir + "/app.jpg")

		for range album.MaxReactionsPerHour - 2 { // the app has set two hearts
			mark("/page.jpg", "1")
			mark("/page.jpg", "0")
		}
		app.mustRequest(429, c.Oak, "PROPPATCH", dir+"/old.jpg", wrapInXMLElement("d:propertyupdate", `<d:set><d:prop><oc:favorite>1</oc:favorite></d:prop></d:set>`))
		wantHearts("/old.jpg", 0)
	})
}
