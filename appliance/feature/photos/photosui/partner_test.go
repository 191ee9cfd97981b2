package photosui

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/frontend/web/webtest"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/phototest"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// addPartner puts Ada and Ben into a circle of the given format level, and returns Ben's space.
func (e *testEnv) addPartner(level uint64) *space.FS {
	node, logins := circlestatetest.New(identtest.Key(1)), []string{"ada", "ben"}
	for i, login := range logins {
		keeper := circlestate.Account{ID: webtest.AccountID(login), LoginName: login, FullName: strings.ToUpper(login), KeeperKey: identtest.Key(10 + i).Public(), PersonalSpace: ident.ShardID(100 + i)}
		node.Add(e.T, circlestatetest.Member{Key: identtest.Key(1 + i), BoxName: login + "s", HouseName: login + " street", Keeper: keeper})
	}
	for i := range logins {
		node.Peer(identtest.Key(1+i)).MustApply(e.T, circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: level}}})
	}
	e.pages.Albums = new(album.New(node, nil))
	e.pages.ReadOnlySpace = func(id ident.ShardID) (*space.FS, error) {
		return space.New(space.Config{Store: e.SpaceStore(logins[id-100]), ReadOnly: true}), nil
	}
	return testkit.Value(e.Space(e.T.Context(), webtest.AccountID("ben"), "ben"))
}

func putFile(t testing.TB, fs *space.FS, path string, content []byte) {
	dir, _ := space.Split(path)
	testkit.Value(fs.EnsureFolder(t.Context(), dir))
	testkit.Value(fs.Put(t.Context(), path, strings.NewReader(string(content)), space.PutOptions{}))
}

// withXMP returns a JPEG file that names a person and has a description.
func withXMP(jpeg []byte, person, description string) []byte {
	packet := append([]byte("http://ns.adobe.com/xap/1.0/\x00"), photometa.Annotations{People: []string{person}, Caption: description}.Sidecar(0, nil)...)
	return slices.Concat(jpeg[:2], []byte{0xff, 0xe1}, binary.BigEndian.AppendUint16(nil, uint16(len(packet)+2)), packet, jpeg[2:])
}

func TestPartnerSharing_FromFormToTimeline(t *testing.T) {
	w, ada := newTestEnv(t)
	benFS, ben, benID := w.addPartner(circlestate.ShareMinFormatLevel), w.NewBrowser("ben"), string(webtest.AccountID("ben"))
	w.writeFile("/own.jpg", testJPEG(1, "2024-03-01"))
	for i, day := range []string{"2023-12-31", "2024-01-01", "2024-06-01"} {
		putFile(t, benFS, "/Trips/"+day+".jpg", testJPEG(2+i, day))
	}
	preview := "/photos/partner/preview?who=" + string(webtest.AccountID("ada"))
	ben.Get(preview + "&since=soon").WantText("@partner.since.wrong")
	ben.Get("/photos/partner/preview?who=" + benID).WantText("@partner.who.wrong")
	page := ben.Get(preview + "&since=2024-01-01").WantText("@places.count|n=2")
	page.Click("Trips · 2 photos").WantText("@partner.preview").WantHTML("2024-01-01.jpg").WantNo("2023-12-31.jpg")
	page.Submit("@partner.share|name=ADA", "since", "2024-01-01").WantText("@partner.shared|name=ADA")

	ada.Get("/photos").WantNo("2024-06-01.jpg")
	library := ada.Get("/photos/partner").Click("@partner.view").WantHTML("2024-01-01.jpg").WantNo("own.jpg", "2023-12-31.jpg")
	newest := library.Matches(`href="(/photo/ada/[^"]*)"`)[0]
	ada.Get(newest).WantText("@partner.from|name=BEN").Click("@photo.older").WantText("2024-01-01.jpg")
	ada.PostForm("/photos/partner", "what", "show", "who", benID)
	ada.Get("/photos").WantInOrder("2024-06-01.jpg", "own.jpg", "2024-01-01.jpg")
	shared, _, _ := strings.Cut(strings.TrimPrefix(newest, "/photo/ada"), "?")
	ada.Get("/photo/ada" + shared).Click("@photo.older").WantText("own.jpg")
	ada.PostForm("/photos/several", "what", "remove", "pick", shared, "pick", "/own.jpg", "back", "/photos").WantText("@photos.removed|n=1").WantHTML("2024-06-01.jpg")
	ada.Get("/photos/partner").Submit("@partner.leave.do")
	ada.Get("/photos").WantNo("2024-06-01.jpg")
}

func TestPartnerSharing_WaitsForOlderBoxes(t *testing.T) {
	w, ada := newTestEnv(t)
	w.addPartner(circlestate.ShareMinFormatLevel - 1)
	ada.Get("/photos/partner").WantText("@partner.outdated").WantNo("@partner.who")
}

func TestSearch_FindsAndShowsNamesInFiles(t *testing.T) {
	w, ada := newTestEnv(t)
	w.writeFile("/a.jpg", withXMP(testJPEG(1, "2024-03-01"), "Jürgen <Groß>", "Feeding the hens"))
	w.writeFile("/b.jpg", testJPEG(2, "2024-03-01"))
	ada.Get("/photos/search").WantText("@photos.search.people").Click("Jürgen <Groß>").WantHTML("a.jpg").WantNo("b.jpg")
	ada.Get("/photos?q=jurgen+hens+2024").WantHTML("a.jpg").WantNo("b.jpg")
	ada.Get("/photos?q=" + strings.Repeat("hens+", 13)).WantText("@photos.search.words|most=12")
	ada.Get("/photo/ada/a.jpg").WantText("Feeding the hens").Find("link", "Jürgen <Groß>")
}

func TestPlaces_GroupsByCountryAndTown(t *testing.T) {
	w, ada := newTestEnv(t)
	ada.Get("/photos/places").WantText("@places.none")
	towns := [][2]float64{{48.86, 2.35}, {48.85, 2.34}, {45.76, 4.83}, {43.3, 5.37}, {43.6, 1.44}, {43.7, 7.27}, {47.22, -1.55}, {48.58, 7.75}, {44.84, -0.58}, {50.63, 3.06}, {48.14, 11.58}, {}}
	for i, at := range towns {
		w.writeFile(fmt.Sprintf("/%02d.jpg", i), phototest.Photo{ColourSeed: i, Latitude: at[0], Longitude: at[1]}.JPEG())
	}
	page := ada.Get("/photos/places").WantInOrder("France", "Paris", "Bordeaux", "Germany", "Munich").WantText("@places.unplaced|n=1").WantNo("Toulouse")
	ada.Get(page.WantText("@places.towns|n=9").Matches(`href="(/photos/places\?[^"]*)"`)[0]).WantText("Toulouse").WantNo("Munich")
	if got := gridPaths(ada.Get(page.Matches(`href="([^"]*town=Paris)"`)[0]).WantText("Paris").Body); !slices.Equal(slices.Sorted(slices.Values(got)), []string{"/00.jpg", "/01.jpg"}) {
		t.Errorf("Paris has the photos %q", got)
	}
}

// BenchmarkPartners measures the pages of a user whose timeline holds 50,000 own photos and 50,000
// of a partner. Every photo has a location, a person and a description of its own.
func BenchmarkPartners(b *testing.B) {
	w, ada := newTestEnv(b)
	spaces, random := []*space.FS{w.adaFS(), w.addPartner(circlestate.ShareMinFormatLevel)}, rand.New(rand.NewPCG(1, 2))
	for n, fs := range spaces {
		for i := range 50_000 {
			p := phototest.Photo{
				Width: 8, Height: 8, TakenAt: time.Date(2025, 12, 31, 12, n, 0, 0, time.UTC).Add(-3 * time.Hour * time.Duration(i)),
				Latitude: 48.82 + float64(i/50%2*(i/50%13))/2 + 0.07*random.Float64(), Longitude: 2.3 + 0.1*random.Float64(), Make: "Apple", Model: fmt.Sprint("iPhone ", 15-i/5000),
			}
			content := withXMP(p.JPEG(), []string{"Jürgen Groß", "Ada Brown", "Grace Hopper"}[i%3], fmt.Sprintf("A walk along the river, picture %d", 2*i+n))
			putFile(b, fs, p.TakenAt.Format("/Fotoübersicht/2006/01/IMG_20060102_150405.jpg"), content)
		}
	}
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / (1 << 20)
	}
	before := heap()
	for _, fs := range spaces {
		o := testkit.Value(w.pages.Library.LoadTimeline(b.Context(), fs))
		for o.CountWithoutMetadata() > 0 { // one call reads metadata for a few seconds only
			time.Sleep(time.Second)
			o = testkit.Value(w.pages.Library.LoadTimeline(b.Context(), fs))
		}
		o.LookUpPlaces() // on a box, the background scan does this
	}
	b.Logf("both libraries take %.0f MiB", heap()-before)
	benID := webtest.AccountID("ben")
	testkit.Must(b, w.pages.Albums.ShareLibrary(b.Context(), benID, webtest.AccountID("ada"), time.Time{}))
	ada.PostForm("/photos/partner", "what", "show", "who", string(benID))
	ada.Get("/photos?q=walk").WantText("@photos.found|n=100000")
	photo := ada.Get("/photos?to=2015").Matches(`href="(/photo/ada/\.shared[^"]*)"`)[0]
	for _, c := range [][2]string{
		{"photos", "/photos"}, {"2015", "/photos?to=2015"}, {"library", "/photos?with=" + string(benID)}, {"photo", photo}, {"thumbnail", strings.Replace(photo, "/photo/", "/print/", 1)},
		{"person", "/photos?q=" + url.QueryEscape("jürgen groß")}, {"place", "/photos?q=Paris"}, {"month", "/photos?q=july+2024"}, {"name", "/photos?q=img_2019"},
		{"combined", "/photos?q=Grace+in+Paris+summer+2023"}, {"nothing", "/photos?q=zebra+may+2020"}, {"suggestions", "/photos/search"}, {"places", "/photos/places"},
	} {
		b.Run(c[0], func(b *testing.B) { measurePage(b, ada, c[1]) })
	}
}

func measurePage(b *testing.B, browser *pagetest.Browser, address string) {
	browser.Get(address)
	b.ReportAllocs()
	before := processCPUTime(b)
	for b.Loop() {
		browser.Get(address).WantStatus(200)
	}
	b.ReportMetric((processCPUTime(b)-before).Seconds()*1000/float64(b.N), "cpu-ms")
}
