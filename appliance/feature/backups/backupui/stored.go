package backupui

import (
	"net/http"
	"slices"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
)

const storedPath = Path + "/stored/"

// storedRow is the template data of the backups that this box stores for a friend.
type storedRow struct {
	backupapi.StoredBackup
	LastText   string
	FailedSize string // empty unless failed runs fill the storage
	Bar        page.StorageBar
}

func describeStored(q *page.Request, b backupapi.StoredBackup) storedRow {
	usage := q.Translate("backups.stored.usage", "used", q.Translator.FormatBytes(b.Bytes), "total", q.Translator.FormatBytes(b.QuotaBytes))
	row := storedRow{StoredBackup: b, LastText: q.Translate("backups.stored.none"), Bar: page.NewStorageBar(b.Bytes, b.QuotaBytes, usage)}
	if b.FailedRunBytes > 0 {
		row.FailedSize = q.Translator.FormatBytes(b.FailedRunBytes)
	}
	if !b.LastBackup.IsZero() {
		row.LastText = q.Translate("backups.stored.last", "at", q.FormatTime(b.LastBackup))
	}
	return row
}

// handleStored shows the backups of one friend, and performs the action in the field "do".
func handleStored(q *page.Request, f *page.Form) error {
	list, err := page.Get(q, backupapi.ListBackupPartners)
	i := slices.IndexFunc(list.Stored, func(b backupapi.StoredBackup) bool { return b.ID == q.R.PathValue("id") })
	if err != nil || i < 0 {
		return finish(q, Path, "backups.no-such-partner", err)
	}
	b, here := list.Stored[i], storedPath+list.Stored[i].ID
	show := func(f *page.Form) error {
		return render(q, "backup-stored", q.Translate("backups.stored.title", "name", b.Name), f, describeStored(q, b))
	}
	in := backupapi.UpdateStoredBackupRequest{BackupPartnerRequest: backupapi.BackupPartnerRequest{ID: b.ID}}
	switch action := f.Get("do"); {
	case q.R.Method != http.MethodPost:
		f.Values["quota"] = userinput.Format(q.Translator, b.QuotaBytes, userinput.Gigabyte)
		return show(f)
	case action == "stop":
		if err = page.Run(q, backupapi.StopStoringBackup, in.BackupPartnerRequest); q.IsUnconfirmed(err) {
			return confirm(q, f, q.Translate("backups.stop.ask", "name", b.Name), q.Translate("backups.stop.text", "name", b.Name), "backups.stop.button", here)
		}
		return finish(q, Path, "backups.stop.done", err)
	case action == "prune":
		in.ConfirmPruning = true
		if err = page.Run(q, backupapi.UpdateStoredBackup, in); q.IsUnconfirmed(err) {
			return confirm(q, f, q.Translate("backups.prune.ask", "name", b.Name), q.Translate("backups.prune.text", "name", b.Name), "backups.prune", here)
		}
		return finish(q, here, "backups.prune.done", err)
	}
	b.KeepsEverything = f.Get("keep") != ""
	quota := f.ParseField("quota", userinput.Size)
	if !f.Require("quota") || f.Failed() {
		return show(f)
	}
	if in.KeepEverything = &b.KeepsEverything; quota != b.QuotaBytes {
		in.QuotaBytes = &quota
	}
	if err := page.Run(q, backupapi.UpdateStoredBackup, in); err != nil {
		return q.RenderFormError(f, err, show, "password")
	}
	return finish(q, here, "lock.saved", nil)
}
