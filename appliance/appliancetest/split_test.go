package appliancetest_test

import (
	"archive/zip"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/i18n"
	"redhen/provision/testtier"
)

// checkDurableWrite waits until box b can commit writes and robin's space is replicated in the
// given number of houses. It then checks that a new file is durable in that many houses.
func checkDurableWrite(e appliancetest.WebCircle, b *appliancetest.Box, path string, houses int) {
	e.T.Helper()
	e.WaitUntil(b.Name+" decides, and has its copies", 3*time.Minute, func() bool {
		r, err := b.Core().Status.Report(e.T.Context())
		s, _ := r.SpaceByName("robin")
		return err == nil && !b.RaftNode().Partitioned() && s.IsComplete() && len(s.HousesWithCompleteCopy) == houses && s.VotingHouseCount == houses
	})
	if a := b.MustWrite("robin", path, []byte(path)); a.DurableCopyCount < houses {
		e.T.Errorf("%s is kept in %d houses, want %d", path, a.DurableCopyCount, houses)
	}
}

func checkZipEntry(e appliancetest.WebCircle, response pagetest.Response, name, want string) {
	e.T.Helper()
	z, err := zip.NewReader(strings.NewReader(response.Body), int64(len(response.Body)))
	if err != nil {
		e.T.Fatalf("no zip (%d): %v", response.StatusCode, err)
	}
	f, err := z.Open(name)
	if err != nil {
		e.T.Fatal(err)
	}
	if got, err := io.ReadAll(f); err != nil || string(got) != want {
		e.T.Errorf("%s in the zip: %q, %v", name, got, err)
	}
}

// TestStolen_RemovedKeeperKeepsBoxAndFiles lets two keepers report a running box as stolen. The
// keeper of that box must still be able to log in at home, read the reason, download her files, and
// continue with them in a circle of her own.
func TestStolen_RemovedKeeperKeepsBoxAndFiles(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		mill, oak, elm := boxes[0], boxes[1], boxes[2]
		elm.MustWrite("cleo", "/hen.txt", []byte("hers"))
		anna := mill.LoggedInBrowser("anna")
		text := anna.Get("/circle/gone?box=elm").WantText("@split.stolen.warning").Text()
		if i := strings.Index(text, i18n.English().Translate("split.offer")); i < 0 || i > strings.Index(text, i18n.English().Translate("gone.fate.stolen")) {
			v.T.Errorf("stolen is offered first: %s", text)
		}
		anna.PostWithPassword("/circle/gone", "anna", "box", "elm", "fate", "stolen", "confirm", "Elm Lane").WantText("1 more keeper needs to confirm")
		time.Sleep(time.Second)
		bela := oak.LoggedInBrowser("bela")
		bela.Get("/circle/gone?box=elm").WantText("@takeover-summary.here.stolen")
		bela.PostWithPassword("/circle/gone", "bela", "box", "elm", "fate", "stolen", "confirm", "Elm Lane").WantText("@gone.done.stolen")

		time.Sleep(10 * time.Second)
		elm.Crash()
		elm.Start()
		cleo := elm.LoggedInBrowser("cleo")
		cleo.Get("/").WantText("@left-circle.head.stolen", "is only stored in this house")
		cleo.Get("/circle").WantText("The person anna and The person bela", "Download: Your files", "@left-circle.own", "@left-circle.anew.text")
		checkZipEntry(v, cleo.Get("/zip/cleo/"), "hen.txt", "hers")
		basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("cleo:"+appliancetest.PasswordFor("cleo")))
		if got := elm.NewBrowser().Do(http.MethodGet, "/dav/cleo/hen.txt", nil, "Authorization", basic); got.Body != "hers" {
			v.T.Errorf("her file by WebDAV: %d %s", got.StatusCode, got.Body)
		}
		member := api.Caller{Account: appliancetest.MustAccountID(v.T, elm, "robin"), Credential: api.ByPassword}
		if _, err := boxapi.ListEvents.Do(v.T.Context(), elm.Operations(), member, boxapi.EventsRequest{}); !errors.Is(err, circle.ErrExcluded) {
			v.T.Errorf("a member asks for the event log, which no page shows here: %v", err)
		}
		if _, err := boxapi.GetStatus.Do(v.T.Context(), elm.Operations(), member, api.None{}); !errors.Is(err, circle.ErrExcluded) {
			v.T.Errorf("a member asks for the status, which no page shows here: %v", err)
		}
		removed := ops.NewRegistry(ops.Config{Circle: mill.Circle(), BoxID: elm.ID()}) // as on a box that has applied its own removal
		removed.Add(ops.Domains{}.Operations()...)
		formerKeeper := api.Caller{Account: appliancetest.MustAccountID(v.T, mill, "cleo"), Credential: api.ByPassword}
		if err := removed.Check(v.T.Context(), formerKeeper, boxapi.RemoveDomain.Route); err != ops.ErrNotKeeper {
			v.T.Errorf("the keeper of a removed box may change the circle's name: %v", err)
		}
		robin := elm.LoggedInBrowser("robin")
		robin.Get("/box/out").WantText("@left-circle.keeper")
		robin.PostWithPassword("/box/out/own", "robin", "circle", "Mine")
		cleo.PostForm("/box/out/own", "circle", "Elms", "password", "a thief's guess").WantText("Wrong password")
		cleo.PostWithPassword("/box/out/own", "cleo", "circle", "Elms").WantText("@own-circle.done|circle=Elms")
		checkDurableWrite(v, elm, "/alone.txt", 1)
		elm.MustHaveFile("cleo", "/hen.txt", []byte("hers"))
		elm.AddAccount("dora")
		if appliancetest.IsActiveMember(v.T, mill, elm.ID()) {
			v.T.Error("it is back")
		}
	})
}
