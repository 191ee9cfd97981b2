// Package backups sends encrypted backups of the circle to directories, USB disks and partners, and
// restores folders or the whole circle from them.
package backups

import (
	"path/filepath"
	"slices"

	"redhen/appliance/core"
	"redhen/appliance/feature/albums"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/backupui"
	"redhen/appliance/feature/backups/browse"
	"redhen/appliance/feature/backups/fetch"
	"redhen/appliance/feature/backups/fetchui"
	"redhen/appliance/feature/backups/lostfiles"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/backups/store"
	"redhen/appliance/feature/backups/usb"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/gifts"
	"redhen/appliance/feature/merges"
	"redhen/appliance/files/photolib"
	"redhen/appliance/health/rules"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/kv"
)

// Early finishes a restore before the box opens its data.
var Early = core.EarlyHooks{PrepareStateDir: finishRestore}

// Options lets tests replace what the machine provides.
type Options struct {
	USB usb.Hardware // the disks for backups; nil means those of a box that runs from an SD card
}

// Module is the feature.
type Module struct {
	core.Feature
	Service  *backup.Service  // sends the circle's backups
	Partners *partner.Service // pairs with backup partners and stores their backups

	core     *core.Core
	recovery *lostfiles.Manager
	usbDisks *usb.Disks // nil unless the box runs from an SD card
	// targetsRestored is closed once the sources of a restore are targets.
	targetsRestored chan struct{}
	fetchSpeed      speedMeter // of the downloads from the backups
}

// New returns the feature. It extracts a backup in the layout of an export of the feature files.
func New(
	c *core.Core, options Options,
	album *albums.Module, _ *files.Module, library *photolib.Library, gift *gifts.Module, merge *merges.Module,
) *Module {
	m := &Module{Feature: core.Feature{Name: "backups"}, core: c, Service: newService(c)}
	m.Health.AddFacts = m.addFacts
	m.Workers = []core.Worker{{Name: "backups", Run: m.Service.RunSchedule}}
	m.addUSBDisks(options.USB)
	m.addPartners()
	m.addArchive()
	m.addRestore()
	m.Service.IncludePreviews(library)
	library.UseBackup(restoredPreviews{service: m.Service, records: rebuild.Records{Vault: c.Vault}})
	m.addFetches(album)
	m.addRecovery(album)

	operations := Backups{Circle: c.Circle, Service: m.Service}
	m.Operations = slices.Concat(
		m.Operations,
		operations.Operations(),
		BackupDisks{Backups: operations, Disks: m.usbDisks}.Operations(),
		BackupPartners{Service: m.Partners}.Operations(),
	)
	m.Pages = append(m.Pages, c.PagesWithKey(&backupui.Pages{Service: m.Service, ReportRestore: m.reportRestore, HasUSBDisks: m.usbDisks != nil})...)
	gift.OfferPartners(giftInviter{m.Partners})
	merge.ConsiderBackups(func() bool { return len(m.Service.Targets()) > 0 }, backupui.AcceptPath)
	merge.WaitForRestore(func() bool { return m.restoreRecords().Get().IsFetching })
	return m
}

func newService(c *core.Core) *backup.Service {
	return backup.New(backup.Config{
		Box:            c.BoxID,
		Node:           c.Node,
		Vault:          c.Vault,
		StateDir:       c.Config.StateDir,
		DirectoryOwner: (*store.Owner)(c.Config.BackupUser),
		Logger:         c.Log,
		RestoreMaterial: func(circle kv.Reader) ([]byte, error) {
			return rebuild.Material(circle, c.Key, ReadIPFSChoice(c.Config.StateDir, c.Log))
		},
		RecycleChunk: c.Chunks.RecycleBuffer,
		Restore: func() (backup.Restore, bool) {
			r := rebuild.Records{Vault: c.Vault}.Get()
			return backup.Restore{TargetID: r.SourceID, BackupTime: r.BackupTime, Index: r.Index, Box: r.Box}, r.IsFetching
		},
		IsVaultExposed: c.Gateway.IsSecretRotationDue,
		Uptime:         c.Uptime,
		SendMail:       c.Alerts.SendNotice,
		Now:            c.AgreedLocalTime,
		SenderOf:       rebuild.Sender,
		TempPrefix:     tempPath(c, "check"),
	})
}

// tempPath returns a path for decrypted data. The name is that of a snapshot of a state, which the
// next start removes.
func tempPath(c *core.Core, purpose string) string {
	name := ident.CircleShard.String() + statedir.SuffixDB + statedir.SuffixSnapshot + purpose
	return filepath.Join(c.DataDir, statedir.ShardsDir, name)
}

func (m *Module) addFacts(f *rules.Facts) {
	f.OverduePartners, f.HeldPartners = m.partnerFaults()
	f.Backups = m.Service.Report(nil)
	f.BackupCode = m.Service.CodeState()
	f.Restore = m.restoreFacts(f.BoxStatuses)
	m.recovery.AddFacts(f)
}

// addUSBDisks backs up to the USB disks that keepers have chosen. A box that does not run from its SD
// card has none, because the disks of any other machine belong to its administrator.
func (m *Module) addUSBDisks(hardware usb.Hardware) {
	c := m.core
	if hardware == nil && c.Config.BootsFromSDCard() {
		hardware = &usb.Machine{RootFS: c.Config.MachineFS, MountDir: "/run/redhen/backup"}
	}
	if hardware == nil {
		return
	}
	m.usbDisks = usb.NewDisks(hardware)
	targets := &usb.Targets{
		Disks:   m.usbDisks,
		Service: m.Service,
		Box:     c.BoxID,
		Uptime:  c.Uptime,
		Circle:  func() ident.CircleID { return c.Circle.Roster().Circle() },
	}
	m.Service.Register(backup.Disk, targets.Driver())
	m.Workers = append(m.Workers, core.Worker{Name: "backup disks", Run: targets.Run})
	m.UsesDisk = func(name string) bool { return m.usbDisks.HasTarget(name, m.Service.Targets()) }
}

// usbVolumeName returns the name of a plugged-in volume, or "" if there is no volume with that ID.
func (m *Module) usbVolumeName(id string) string {
	if m.usbDisks == nil {
		return ""
	}
	return m.usbDisks.VolumeName(id)
}

// addFetches lets users find their files in backups, and get them back.
func (m *Module) addFetches(album *albums.Module) {
	c := m.core
	fetcher := fetch.New(fetch.Config{
		Backups:     m.Service,
		Spaces:      &c.Spaces,
		Albums:      album.Albums,
		FormatLevel: c.Node.CircleFormatLevel,
		TempPath:    tempPath(c, "fetch"),
	})
	browser := browse.New(m.Service, album.Albums.IsWithheldInBackup)
	pages := fetchui.Pages{
		OpenFile:    browser.Open,
		FormatLevel: c.Node.CircleFormatLevel,
		HasBackups:  fetcher.HasBackups,
		LocalTime:   c.LocalTime,
		LastRestore: rebuild.Records{Vault: c.Vault}.Get,
	}
	operations := BackupFetches{Circle: c.Circle, Fetcher: fetcher, Browser: browser, Audit: c.Audit}
	m.Operations = append(m.Operations, operations.Operations()...)
	m.Pages = append(m.Pages, c.PagesWithKey(pages)...)
	m.Workers = append(m.Workers, core.Worker{Name: "backup fetches", Run: fetcher.Run})
	m.Workers = append(m.Workers, core.Worker{Name: "backup searches", Run: browser.Run})
}
