package appliancetest_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/system/disklock"
	"redhen/provision/p2p"
	"redhen/provision/p2p/p2ptest"
	"redhen/provision/testtier"
)

func TestDirectories_LatestSettingAppliesEvenWhileLocked(t *testing.T) {
	testtier.LongOnly(t)
	var latest atomic.Pointer[p2p.DirectoryOptions]
	cfg := appliancetest.Config{ModifyConfig: func(b *appliancetest.Box, c *core.Config) {
		if b.Name == "mill" {
			c.OverrideP2PConfig = func(host p2p.Config) p2p.Config {
				latest.Store(&host.Directories)
				return b.Machine.HostConfig(host)
			}
		}
	}}
	withLockStory(t, cfg, func(s lockStory) {
		expect := func(when string, want p2p.DirectoryOptions) {
			synctest.Wait()
			if diff := cmp.Diff(&want, latest.Swap(nil)); diff != "" {
				s.t.Errorf("%s (-want +got):\n%s", when, diff)
			}
		}
		contacts := []string{"a.invalid:1", "b.invalid:2"}
		s.EnableLocking(s.oak)
		must(s.t, s.mill.Core().DiskLock.SetMode(s.t.Context(), disklock.ModeAlways)) // so that it locks again after a password
		s.oak.Stop()                                                                  // so that nobody unlocks the other box
		s.mill.BootDir = s.t.TempDir()
		s.mill.WriteSDCardFile("redhen.toml", []byte("ipfs = off\nmainline_bootstrap = a.invalid:1, b.invalid:2"))
		s.powerCycle(s.mill)
		expect("locked, with a new file on the card", p2p.DirectoryOptions{DisableIPFS: true, MainlineBootstrap: contacts})

		s.mill.NewBrowser().PostForm("/unlock", "password", appliancetest.PasswordFor("bert"))
		s.mill.WaitOpen()
		s.mill.LoggedInBrowser("bert").PostForm("/box/directories", "ipfs", "yes")
		expect("changed on the page", p2p.DirectoryOptions{DisableMainline: true, MainlineBootstrap: contacts})
		s.powerCycle(s.mill)
		expect("locked again", p2p.DirectoryOptions{DisableMainline: true, MainlineBootstrap: contacts})
	})
}

// withTwoHomes starts a circle at Oak Lane and a new box at Mill Lane. Both routers are of the given
// type and have no UPnP, and the only directory is a Mainline DHT.
func withTwoHomes(t *testing.T, nat p2ptest.NATType, fn func(v webCircleEnv, oak, mill *appliancetest.Box)) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, appliancetest.Config{NetworkConfig: p2ptest.Config{OneWayLatency: 20 * time.Millisecond}, EnableWebUI: true})
		w.Net.StartMainlineDHT(t, 100, 30)
		oak := w.StartBox("oak", "Oak Lane", w.Net.AddRouter(nat).AddMachine())
		oak.CreateCircle("Henhouse", "ada")
		fn(webCircleEnv{w, t}, oak, w.StartBox("mill", "Mill Lane", w.Net.AddRouter(nat).AddMachine()))
	})
}

func TestPairing_BothPagesExplainBlockingRouters(t *testing.T) {
	withTwoHomes(t, p2ptest.Symmetric, func(v webCircleEnv, oak, mill *appliancetest.Box) {
		ada, bert := oak.LoggedInBrowser("ada"), mill.NewBrowser()
		invitation := ada.PostForm("/invite/box", "friend", "here")
		live := invitation.Matches(`data-live="(/live/waiting[^"]*)"`)[0]
		bert.PostForm("/join", "ticket", invitation.Matches(`>([^<]*)</textarea>`)[0], "house", "Mill Lane", "box", "mill",
			"person", "Bert", "login", "bert", "password", appliancetest.PasswordFor("bert"))
		time.Sleep(2 * time.Minute)
		bert.Get("/joining").WantText("Still searching")

		time.Sleep(2 * time.Minute)
		const blocked, advice = "The other box is online, but your routers block each other.", "in either house, turn on “UPnP” or forward port 4717"
		bert.Get("/joining").WantText(blocked, advice, "@connect.unused.here")
		ada.Get(invitation.FinalPath).WantText(blocked, advice, "@connect.unused")
		ada.Get("/invite/box").WantText(blocked, "@connect.help")
		ada.Do("GET", live, nil, "Accept", "text/html").WantText(blocked)
	})
}

func TestDirectories_PagesSayWhatWasChecked(t *testing.T) {
	testtier.LongOnly(t)
	withTwoHomes(t, p2ptest.PortRestricted, func(v webCircleEnv, oak, mill *appliancetest.Box) {
		mill.Join(oak, "bert")
		ada := oak.LoggedInBrowser("ada")
		ada.PostForm("/box/directories/test")
		ada.WaitForText("/box/care", "@directories.check.reread|name=BitTorrent directory")
		ada.Get("/box/care").WantText("IPFS directory: off").WantNo("@directories.check.scarce")

		member, _ := oak.Circle().Roster().Box(mill.ID())
		house := "/circle/houses/" + string(member.House)
		mill.Crash()
		time.Sleep(4 * time.Minute)
		ada.Get(house).WantText("@connect.no-sign|box=the box at Mill Lane")

		oak.Machine.SetUnplugged(true)
		time.Sleep(time.Minute)
		ada.WaitForText(house, "@connect.no-directory")
		ada.PostForm("/invite/box", "friend", "home").WantText("may only work on your home network")
		ada.PostForm("/box/directories/test")
		ada.WaitForText("/box/care", "@directories.check.failed|name=BitTorrent directory")

		ada.PostForm("/box/directories").WantText("@strangers.not")
		ada.WaitForText(house, "public directories are off")
	})
}
