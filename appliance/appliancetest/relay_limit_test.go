package appliancetest_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/ident/identtest"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
)

// startLimitedRelay starts a relay with a daily limit for the circle of box, which then uses it. The
// relay counts and enforces the limit with the real code, and reports it as Relay.status of package
// relay does.
func startLimitedRelay(t *testing.T, env *appliancetest.Env, box *appliancetest.Box, limit int64) *p2ptest.Box {
	circle, server := box.Circle().Roster().Circle(), env.Net.AddMachine()
	relay := p2ptest.StartBox(t, server, p2p.Config{Key: identtest.Key(9), RelayForCircles: []ident.CircleID{circle}, RelayDailyByteLimit: limit})
	relay.Handle(relayapi.Protocol, p2p.AllowAllRelayClients, func(_ context.Context, _ ident.BoxID, s p2p.Stream) {
		if _, err := relayapi.ReadMessage[relayapi.Request](s); err == nil {
			var resp relayapi.Response
			resp.Status.Usage.BytesToday, resp.Status.Usage.DailyByteLimit = relay.RelayTenants().DailyUsage(circle, time.Now())
			relayapi.WriteMessage(s, resp)
		}
	})
	testkit.Must(t, box.Core().Peers().SetRentedRelays([]addrbook.RentedRelay{{Box: relay.Self(), Addr: server.Addr()}}))
	env.WaitUntil("the box uses the relay", time.Minute, func() bool { return len(box.Host().PairingRelays()) == 1 })
	return relay
}

// Two houses depend on one relay, and a camera roll at home is larger than the relay's daily limit.
func TestRelayLimit_PausesFilesAndKeepsTheCircleWorking(t *testing.T) {
	testtier.LongOnly(t)
	synctest.Test(t, func(t *testing.T) {
		const limit, photoCount, photoSize = 30_000_000, 70, 500_000
		env := appliancetest.New(t, testFeatures, appliancetest.Config{EnableWebUI: true, NetworkConfig: p2ptest.Config{OneWayLatency: 10 * time.Millisecond}})
		behindNAT := func() *p2ptest.Machine {
			router := env.Net.AddRouter(p2ptest.Symmetric)
			router.LimitBandwidth(1e6, 0, 125_000)
			return router.AddMachine()
		}
		oak := env.StartBox("oak", "Oak Street", behindNAT())
		oak.CreateCircle("Henhouse", "ada")
		relay := startLimitedRelay(t, env, oak, limit)
		mill := env.StartBox("mill", "Mill Lane", behindNAT())
		mill.Join(oak, "bert")
		oak.AddAccount("robin")
		env.WaitForReplication(2, 5*time.Minute)
		phone := appliancetest.ConnectPhone(t, oak, "Pixel")
		photo := func(i int) []byte { return appliancetest.RandomBytes(byte(i), photoSize) }

		for i := range photoCount {
			phone.Send(http.MethodPut, fmt.Sprintf("Camera/%d.bin", i), photo(i)).WantStatus(http.StatusCreated)
		}
		time.Sleep(3 * time.Minute)
		used := relay.TenantStats()[0].BytesToday
		t.Logf("the relay has forwarded %d of %d bytes", used, limit)
		if used < limit*8/10 || used >= limit {
			t.Fatal("the copying has not paused between 80 % and the limit")
		}
		if mill.MustWrite("bert", "/note.txt", []byte("small")).DurableCopyCount != 2 {
			t.Error("the houses no longer commit")
		}

		away := oak.NewBrowser()
		away.Forwarder, away.SimulateTLS, away.ClientAddr = relay.Self(), true, netip.MustParseAddr("8.8.4.4")
		sendAsApp := func(agent, method, path string, body []byte) int {
			return away.Do(method, "/remote.php/dav/files/robin/"+path, bytes.NewReader(body),
				"Authorization", appliancetest.BasicAuth("robin", phone.Password), "User-Agent", agent).StatusCode
		}
		const android, iPhone = "Mozilla/5.0 (Android) Nextcloud-android/3.34.0", "Mozilla/5.0 (iOS) Nextcloud-iOS/7.0.0"
		for _, c := range []struct {
			agent, method, path string
			body                []byte
			want                int
		}{
			{android, http.MethodHead, "Camera/", nil, http.StatusServiceUnavailable},
			{android, http.MethodPut, "Camera/new.bin", photo(100), http.StatusServiceUnavailable},
			{iPhone, http.MethodPut, "Camera/new.bin", photo(100), http.StatusBadGateway},
			{android, http.MethodGet, "Camera/0.bin", nil, http.StatusServiceUnavailable},
			{android, "PROPFIND", "Camera/0.bin", nil, http.StatusMultiStatus},
		} {
			if got := sendAsApp(c.agent, c.method, c.path, c.body); got != c.want {
				t.Errorf("%s %s by %s: status %d, want %d", c.method, c.path, c.agent, got, c.want)
			}
		}
		phone.Send(http.MethodGet, "Camera/0.bin", nil).WantStatus(http.StatusOK)
		away.PostForm("/login", "login", "robin", "password", appliancetest.PasswordFor("robin"), "to", "/me").WantStatus(http.StatusOK)
		away.Get("/circle").WantText("@fault.relay-limit.what", "@backlog.relay-limit")

		// Boxes of an earlier release can still use up the rest.
		relay.RelayTenants().RecordTraffic(oak.ID(), limit, time.Now())
		time.Sleep(10 * time.Minute)
		ada, bert := oak.LoggedInBrowser("ada"), mill.LoggedInBrowser("bert")
		for _, keeper := range []*appliancetest.Browser{ada, bert} {
			keeper.Get("/circle").WantText("@connectivity.relay-limit", "@fault.relay-limit.what.reached").WantNo("@circle.apart.link")
			keeper.Get("/circle/takeover").WantText("@connectivity.relay-limit", "@connectivity.relay-limit.do")
		}

		relay.RelayTenants().SetAllowedCircles(map[ident.CircleID]int64{oak.Circle().Roster().Circle(): 10 * limit})
		env.WaitForReplication(2, 5*time.Minute)
		mill.MustHaveFile("robin", fmt.Sprintf("/Camera/%d.bin", photoCount-1), photo(photoCount-1))
		if got := sendAsApp(android, http.MethodPut, "Camera/new.bin", photo(100)); got != http.StatusCreated {
			t.Errorf("upload after the pause: status %d", got)
		}

		relay.Stop()
		ada.WaitForText("/circle/takeover", "@connectivity.relay-down")

		// The relay may be gone permanently, so the offer stays, but names the relay first.
		oak.Stop()
		mill.Stop()
		time.Sleep(25 * time.Hour)
		oak.Start()
		time.Sleep(10 * time.Minute)
		oak.LoggedInBrowser("ada").Get("/").WantText("@takeover.offer.restarted|houses=Mill Lane", "@takeover.offer.relay")
	})
}
