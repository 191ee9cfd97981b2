//go:build !race || long

package encryption_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"redhen/appliance/appliancetest"
	"redhen/appliance/core"
	"redhen/appliance/system/disklock"
	"redhen/provision/p2p"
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
