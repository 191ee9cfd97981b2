//go:build long

package backups_test

import (
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/backups/backupstest"
)

// Robin changes his password after the last backup, and logs in at a computer that he then loses.
func TestRestore_NewPasswordRevivesNoSession(t *testing.T) {
	withBrowseEnv(t, func(e browseEnv) {
		t, ctx := e.t, e.t.Context()
		unaffected := e.box.LoggedInBrowser("anna")
		dir := backupstest.AddDirectory(t, e.box)
		e.backUp()
		must(t, e.box.Circle().ResetPassword(ctx, "robin", appliancetest.PasswordFor("robin")))
		lost := e.box.LoggedInBrowser("robin")
		appliancetest.DestroyAll(e.Env)
		time.Sleep(time.Hour)

		restored := backupstest.RestoreOntoNewBox(t, e.Env, "new", dir, backupstest.AsKeeper("anna"))
		lost.TargetBox = restored
		unaffected.TargetBox = restored
		must(t, restored.Circle().ResetPassword(ctx, "robin", "seven warm eggs"))
		if lost.Get("/me").FinalPath == "/me" {
			t.Error("the new password has made an earlier session valid again")
		}
		if unaffected.Get("/me").FinalPath != "/me" {
			t.Error("the session of another user has ended")
		}
	})
}

// Robin logs out everywhere after the last backup, and logs in at a computer that he then loses.
func TestRestore_LoggingOutEverywhereRevivesNoSession(t *testing.T) {
	withBrowseEnv(t, func(e browseEnv) {
		t, ctx := e.t, e.t.Context()
		dir := backupstest.AddDirectory(t, e.box)
		e.backUp()
		must(t, e.box.Circle().EndSessions(ctx, "robin"))
		lost := e.box.LoggedInBrowser("robin")
		appliancetest.DestroyAll(e.Env)
		time.Sleep(time.Hour)

		restored := backupstest.RestoreOntoNewBox(t, e.Env, "new", dir, backupstest.AsKeeper("anna"))
		lost.TargetBox = restored
		must(t, restored.Circle().EndSessions(ctx, "robin"))
		if lost.Get("/me").FinalPath == "/me" {
			t.Error("logging out has made an earlier session valid again")
		}
		if restored.LoggedInBrowser("robin").Get("/me").FinalPath != "/me" {
			t.Error("Robin cannot log in again")
		}
	})
}
