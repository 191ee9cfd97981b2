//go:build !race || long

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
)

func TestALogoutApartReachesEveryBox(t *testing.T) {
	inCircle(t, func(t *testing.T, c houses) {
		login := func() string {
			token, _, err := c.oak.Accounts().Login(t.Context(), "zoe", appliancetest.Password("zoe"))
			if err != nil {
				t.Fatal(err)
			}
			return token
		}
		token, other := login(), login()
		over := func(b *appliancetest.Box) func() bool {
			return func() bool {
				_, stays := b.Accounts().Verify(other)
				_, err := b.Accounts().Verify(token)
				return stays == nil && errors.Is(err, account.ErrSession)
			}
		}
		c.mill.Stop()
		c.hill.Stop()
		time.Sleep(20 * time.Second)
		if everywhere := c.oak.Accounts().Logout(t.Context(), token); everywhere || !over(c.oak)() {
			t.Fatalf("not over here, or said to be everywhere: %v", everywhere)
		}
		c.oak.Crash()
		c.oak.Start()
		c.Until("it is over after a power cut", time.Second, over(c.oak))
		c.mill.Start()
		c.hill.Start()
		for _, b := range c.Boxes() {
			c.Until("it is over at "+b.Name, 2*time.Minute, over(b))
		}
		c.oak.Stop()
		file := filepath.Join(c.oak.Dir, statedir.Logouts)
		if err := atomicfile.Drop(file); err != nil {
			t.Fatal(err)
		}
		c.oak.Start()
		c.Until("the file is back", time.Minute, func() bool { _, err := os.Stat(file); return err == nil && over(c.oak)() })
	})
}
