package appliancetest_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/cookiejar"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
)

// searchZoesFiles returns the rows that a search of all mounts finds, by path.
func (d desktopClient) searchZoesFiles(box *appliancetest.Box, condition string) map[string]map[string]string {
	search := `<d:basicsearch><d:select>` + clientPropsXML + `</d:select>` +
		`<d:from><d:scope><d:href>/files/zoe</d:href></d:scope></d:from>` + condition + `</d:basicsearch>`
	return parseMultistatus(d.mustRequest(207, box, "SEARCH", "/remote.php/dav", wrapInXMLElement("d:searchrequest", search)))
}

// checkSearchesSkipNothing compares the searches that skip albums with one that reads all. The names of
// the photos sort by time.
func (d desktopClient) checkSearchesSkipNothing(box *appliancetest.Box) (photos []string) {
	const images = `<d:where><d:like><d:prop><d:getcontenttype/></d:prop><d:literal>image/%</d:literal></d:like></d:where>`
	const favourites = `<d:where><d:eq><d:prop><oc:favorite/></d:prop><d:literal>yes</d:literal></d:eq></d:where>`
	newestFirst := func(a, b string) int { return strings.Compare(b[len(b)-7:], a[len(a)-7:]) }
	find := func(condition string) []string {
		return slices.SortedFunc(maps.Keys(d.searchZoesFiles(box, condition)), newestFirst)
	}
	all := d.searchZoesFiles(box, images)
	photos = slices.SortedFunc(maps.Keys(all), newestFirst)
	if got, want := find(images+`<d:limit><d:nresults>2</d:nresults></d:limit>`), photos[:min(2, len(photos))]; !slices.Equal(got, want) {
		d.t.Fatalf("the newest photos are %q, want %q", got, want)
	}
	want := slices.DeleteFunc(slices.Clone(photos), func(path string) bool { return all[path]["favorite"] != "1" })
	if got := find(favourites); !slices.Equal(got, want) {
		d.t.Fatalf("the favourites are %q, want %q", got, want)
	}
	return photos
}

func TestNextcloud_SearchesSkipOnlyAlbumsWithoutResults(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		c.WaitSettled()
		jar, _ := cookiejar.New(nil) // never fails
		app, ada, zoe := desktopClient{t, jar}, lookUpAccountID(t, c.Oak, "ada"), lookUpAccountID(t, c.Oak, "zoe")
		ctx, albums, rng := t.Context(), albumsOf(c.Oak), rand.New(rand.NewPCG(1, 1))
		members := []circlestate.SpaceMember{{Account: zoe, Permission: circlestate.PermissionView}}
		trip := testkit.Value(albums.CreateAlbum(ctx, ada, album.CreateOptions{Title: "Trip", Members: members}))
		c.WaitSettled()
		adas := testkit.Value(c.Oak.Space(ctx, ada, "ada"))
		testkit.Value(adas.EnsureFolder(ctx, "/Garden"))
		testkit.Value(albums.ShareFolder(ctx, ada, "/Garden", members))
		folders := []struct {
			fs  *space.FS
			dir string
		}{{testkit.Value(c.Oak.Space(ctx, zoe, "zoe")), ""}, {albums.FS(trip, ada), ""}, {adas, "/Garden"}}

		var photos []string
		for step := range 80 {
			time.Sleep(time.Minute)
			switch n := rng.IntN(10); {
			case n < 6 || len(photos) == 0:
				to := folders[rng.IntN(len(folders))]
				path := fmt.Sprintf("%s/%03d.png", to.dir, step)
				testkit.Value(to.fs.Put(ctx, path, strings.NewReader(path), space.PutOptions{ModTime: time.Now()}))
			case n < 8:
				set := `<d:set><d:prop><oc:favorite>1</oc:favorite></d:prop></d:set>`
				app.mustRequest(207, c.Oak, "PROPPATCH", photos[rng.IntN(len(photos))], wrapInXMLElement("d:propertyupdate", set))
			case n < 9:
				sp := testkit.Value(c.Oak.Core().Spaces.NewRewindService().Open(ada, trip.SpaceName))
				_, _ = sp.Rewind(ctx, rewind.Request{To: time.Now().Add(-200 * time.Second)}, func(int, int) {}) // nothing may have changed
			default:
				right := []circlestate.Permission{circlestate.PermissionNone, circlestate.PermissionView}[step%2]
				_ = albums.SetMemberPermission(ctx, ada, trip.SpaceName, circlestate.SpaceMember{Account: zoe, Permission: right}) // she may have that right
			}
			photos = app.checkSearchesSkipNothing(c.Oak)
		}
	})
}
