package appliancetest_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/appliancetest"
	"redhen/provision/atomicfile"
	"redhen/provision/statedir"
	"redhen/provision/testtier"
)

func TestLogout_DuringPartitionReachesEveryBox(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithThreeHouses(t, testFeatures, func(t *testing.T, c appliancetest.ThreeHouses) {
		login := func() string {
			token, _, err := c.Oak.Authenticator().Login(t.Context(), "zoe", appliancetest.PasswordFor("zoe"))
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		token, other := login(), login()
		isLoggedOut := func(b *appliancetest.Box) func() bool {
			return func() bool {
				_, otherErr := b.Authenticator().VerifySession(other)
				_, err := b.Authenticator().VerifySession(token)
				return otherErr == nil && errors.Is(err, account.ErrInvalidSession)
			}
		}
		c.Mill.Stop()
		c.Hill.Stop()
		time.Sleep(20 * time.Second)
		if replicated := c.Oak.Authenticator().Logout(t.Context(), token); replicated || !isLoggedOut(c.Oak)() {
			t.Fatalf("not over here, or said to be everywhere: %v", replicated)
		}
		c.Oak.Crash()
		c.Oak.Start()
		c.WaitUntil("it is over after a power cut", time.Second, isLoggedOut(c.Oak))
		c.Mill.Start()
		c.Hill.Start()
		for _, b := range c.Boxes() {
			c.WaitUntil("it is over at "+b.Name, 2*time.Minute, isLoggedOut(b))
		}
		c.Oak.Stop()
		file := filepath.Join(c.Oak.StateDir, statedir.RevokedSessionsFile)
		if err := atomicfile.RemoveWithBackup(file); err != nil {
			t.Fatal(err)
		}
		c.Oak.Start()
		c.WaitUntil("the file is back", time.Minute, func() bool { _, err := os.Stat(file); return err == nil && isLoggedOut(c.Oak)() })
	})
}
