package backupstest

import (
	"html"
	"os"
	"path/filepath"
	"strings"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/statedir"
	"redhen/provision/testtier/testkit"
)

// ConfirmAs answers the page that asks for a password.
func ConfirmAs(br *appliancetest.Browser, p pagetest.Response, button string) pagetest.Response {
	br.T.Helper()
	return p.Submit(button, "password", appliancetest.PasswordFor(br.Login))
}

// LinkOnPage returns the pairing link that a page shows.
func LinkOnPage(p pagetest.Response) string {
	return html.UnescapeString(p.Find("textbox", "@box-invitation.line").Text())
}

// CodeOnSheet returns the backup code that a page shows.
func CodeOnSheet(sheet pagetest.Response) string {
	return strings.NewReplacer("<span>", "", "</span>", "").Replace(pagetest.Between(sheet.Body, `id="backup-code">`, "</p>"))
}

// WaitForSheet reloads the page of an approved pairing until it leads to the backup code.
func WaitForSheet(p pagetest.Response) pagetest.Response {
	testkit.Poll(2*time.Minute, time.Second, func() bool { p = p.Click("@skip"); return p.HasText("@backups.code.keep") })
	return p
}

// SaveBackupCode types the end of the code back, and returns the code.
func SaveBackupCode(sheet pagetest.Response) string {
	code := CodeOnSheet(sheet.WantText("@backups.code.keep", "@backups.code.keep.not"))
	sheet.Submit("@lock.code.confirm", "group", " "+strings.ToUpper(code[strings.LastIndex(code, "-")+1:])).
		WantText("@backups.code.confirmed").WantNo("@backups.code.pending.text")
	return code
}

// WaitForPartnerText is like WaitForText, but allows for the minutes that a link between two NATs takes.
func WaitForPartnerText(br *appliancetest.Browser, path, text string) (p pagetest.Response) {
	br.T.Helper()
	if !testkit.Poll(10*time.Minute, 5*time.Second, func() bool { p = br.Get(path); return p.HasText(text) }) {
		br.T.Fatalf("timed out waiting for %q in %v", text, p)
	}
	return p
}

// OpenRestore follows the first page of a blank box to the page that starts the restore of dir.
func OpenRestore(b *appliancetest.Box, dir Directory) pagetest.Response {
	form := b.NewBrowser().Get("/").Click("@rebuild.title")
	return form.Submit("@rebuild.continue", "folder", dir.Path, "backup-code", dir.Code)
}

// RestartAfterRestore waits for the download, and restarts the box as its supervisor would.
func RestartAfterRestore(w *appliancetest.Env, b *appliancetest.Box) {
	w.WaitUntil("the download ends", time.Minute, func() bool {
		_, err := os.Stat(filepath.Join(b.StateDir, statedir.RestoreDir, "ready"))
		return err == nil
	})
	b.Stop()
	b.Start()
	b.WaitSettled()
}
