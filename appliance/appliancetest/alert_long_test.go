//go:build long

package appliancetest_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
)

// TestAlert_ReportsLostHouseAndRecoveryOnce destroys the house whose box is the Raft leader. After
// a day, the next leader must email the keepers about it, and must not repeat the email when a box
// restarts. A second email must report the end of the problem once the box is replaced.
func TestAlert_ReportsLostHouseAndRecoveryOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newAlertEnv(t, "bert", "carl")
		oak, mill, hill := c.Boxes()[0], c.Boxes()[1], c.Boxes()[2]
		oak.Destroy()
		sleepAlertHours(23.5)
		c.mustHaveEmails("ada")
		sleepAlertHours(2)
		c.mustHaveEmails("ada", "Henhouse: Oak Street has been offline")
		c.mustHaveEmails("bert", "Oak Street")
		t.Log(c.EmailsTo("ada")[0].Text, c.EmailsTo("bert")[0].Text)
		for _, b := range []*appliancetest.Box{mill, hill} {
			b.Stop()
			b.Start()
			sleepAlertHours(1.5)
		}
		c.StartBox("dale", "Dale Farm", c.Net.AddMachine()).Join(mill, "ada")
		for _, keeper := range []string{"bert", "carl"} {
			if _, err := mill.Circle().ReplaceBox(t.Context(), "oak", "dale", keeper, appliancetest.PasswordFor(keeper)); err != nil {
				t.Fatal(err)
			}
		}
		c.WaitForReplication(3, 5*time.Minute)
		sleepAlertHours(3)
		c.mustHaveEmails("ada", "Oak Street", "Problem resolved.")
		c.mustHaveEmails("bert", "Oak Street", "Problem behoben.")
		c.mustHaveEmails("zoe") // her files were never at risk
		t.Log(c.EmailsTo("ada")[1].Text)
		if got := hill.Core().Alerts.ResolvedNotices(c.accountIDs["carl"], nil); len(got) != 1 || !strings.Contains(got[0].Text, "Oak Street has been offline") {
			t.Errorf("the apps are told %+v", got)
		}
	})
}
