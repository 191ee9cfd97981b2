//go:build e2e

package browser

import "strings"

// checkBackupPages backs up to a folder, prints the code, and opens an invitation to a partner. It
// removes the backup and the invitation again.
func (p *phoneBrowser) checkBackupPages(base string) {
	p.t.Helper()
	p.visitAndCheckPage(base, "backups-none", "/backups", "@backups.none")
	p.visitAndCheckPage(base, "backup-folder", "/backups/folder", "@backups.folder.text")
	p.fillFields("backup-folder", p.t.TempDir(), "password", annaPassword)
	p.tap("Add a backup")
	p.waitForText("@backups.code.keep")
	p.checkPage("backup-code")
	p.checkPrintLayout("backup-code-paper", 1)
	code := evalJS[string](p, `document.getElementById("backup-code").textContent`)
	p.fillFields("group", code[strings.LastIndex(code, "-")+1:])
	p.tap("Confirm code")
	p.waitForText("@backups.code.confirmed", "@backup.state.checked")
	p.checkPage("backups")
	p.tap("Remove")
	p.waitForText("@backups.remove.text")
	p.fillFields("password", annaPassword)
	p.tap("Remove")
	p.waitForText("@backups.remove.done")

	p.visitAndCheckPage(base, "gift-partner", "/invite/gift?partner=yes", "@gift.partner.text")
	p.visitAndCheckPage(base, "backup-accept", "/b", "@backups.accept.text")
	p.visitAndCheckPage(base, "backup-invite", "/backups/invite", "@backups.invite.text")
	p.tap("Create invitation")
	p.waitForText("@backups.pairing.send")
	p.checkPage("backup-pairing")
	if link := p.scanQRCode(); !strings.HasPrefix(link, "http://redhen.local/b#") {
		p.t.Errorf("the QR code leads to %q", link)
	}
	p.tap("Cancel invitation")
	p.waitForText("@invite.revoked")
}
