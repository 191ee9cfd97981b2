package boot

import (
	"slices"

	"redhen/appliance/feature/backups"
	"redhen/appliance/feature/backups/backupui"
)

// backupPagesFeature lets keepers choose USB disks and backup partners, and serves the Backups page.
func (a *Appliance) backupPagesFeature() feature {
	return feature{
		operations: slices.Concat(
			backups.BackupDisks{Backups: backups.Backups{Circle: a.circle, Service: a.backups}, Disks: a.usbDisks}.Operations(),
			backups.BackupPartners{Service: a.partners}.Operations(),
		),
		pages: a.pagesWithKey(&backupui.Pages{Service: a.backups, HasUSBDisks: a.usbDisks != nil}),
	}
}
