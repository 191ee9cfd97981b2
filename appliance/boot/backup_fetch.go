package boot

import (
	"path/filepath"

	"redhen/appliance/feature/backups"
	"redhen/appliance/feature/backups/fetchui"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/files/export"
	"redhen/provision/ident"
	"redhen/provision/statedir"
)

// backupFetchFeature gets folders back from encrypted backups.
func (a *Appliance) backupFetchFeature() feature {
	// The name is that of a snapshot of a state, which the next start removes.
	tempPath := filepath.Join(a.dataPath, statedir.ShardsDir, ident.CircleShard.String()+statedir.SuffixDB+statedir.SuffixSnapshot+"fetch")
	fetcher := export.NewFetcher(a.backups, &a.spaceProvider, tempPath)
	pages := fetchui.Pages{
		HasBackups:  fetcher.HasBackups,
		LocalTime:   a.localTime,
		LastRestore: rebuild.Records{Vault: a.gateway.Vault}.Get,
	}
	return feature{
		operations: backups.BackupFetches{Circle: a.circle, Fetcher: fetcher, Audit: a.auditLog}.Operations(),
		pages:      a.pagesWithKey(pages),
		services:   []service{{name: "backup fetches", run: fetcher.Run}},
	}
}
