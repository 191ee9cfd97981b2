package backupui

import (
	"net/http"
	"slices"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

func (p *Pages) handleAddFolder(q *page.Request, f *page.Form) error {
	show := func(f *page.Form) error { return render(q, "backup-folder", q.Translate("backups.folder"), f, nil) }
	if q.R.Method != http.MethodPost || !f.Require("backup-folder") {
		return show(f)
	}
	added, err := page.Do(q, backupapi.AddBackupDirectory, backupapi.BackupRequest{Dir: f.Get("backup-folder")})
	if err != nil {
		return q.RenderFormError(f, err, show, "password")
	}
	_ = p.Service.Start(q.R.Context(), added.TargetID) // otherwise the first run begins a little later
	return p.finishAdding(q, added)
}

// handleAddDisk lists the USB disks. With the field "volume", it asks whether to use that disk, and
// whether to erase it if that is necessary.
func (p *Pages) handleAddDisk(q *page.Request, f *page.Form) error {
	if q.R.Method == http.MethodPost {
		added, err := page.Do(q, backupapi.AddBackupDisk, backupapi.AddBackupDiskRequest{ID: f.Get("volume"), Erase: f.Get("erase") != ""})
		if err == nil {
			return p.finishAdding(q, added)
		} else if !f.SetError(err, "password") {
			return err
		}
	}
	disks, err := page.Get(q, backupapi.ListBackupDisks)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(disks, func(d backupapi.BackupDisk) bool { return d.ID == f.Get("volume") })
	if i < 0 {
		return render(q, "backup-disks", q.Translate("backups.disk"), f, disks)
	}
	titleKey := "backups.disk.use"
	if disks[i].Erases != nil {
		titleKey = "backups.disk.erase"
	}
	return render(q, "backup-disk", q.Translate(titleKey, "name", disks[i].Name), f, disks[i])
}

// finishAdding leads to the sheet with the code if nobody has saved it yet.
func (p *Pages) finishAdding(q *page.Request, added backupapi.BackupCode) error {
	to, flash := Path, page.Flash{Text: q.Translate("backups.added")}
	if p.Service.CodeState() != status.BackupCodeSaved {
		to = sheetPath(q, added)
	}
	if added.SharesDisk {
		flash.Details = []string{q.Translate("backups.folder.same-disk")}
	}
	q.RedirectFlash(to, flash)
	return nil
}
