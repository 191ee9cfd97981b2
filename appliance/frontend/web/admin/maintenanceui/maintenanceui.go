// Package maintenanceui serves the pages on which keepers maintain the circle and their box. The
// pages cover drills (a house simulates an outage), scrubs (the box reads and verifies all its
// data), updates, data disks, public DHT peers and relays, retiring (the box leaves the circle),
// and factory reset.
package maintenanceui

import (
	"context"
	"embed"
	"io"
	"net/netip"
	"sync/atomic"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/circle/drill"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/images/disk/datadisk"
	"redhen/images/layout"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/roster"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// DrillRunner runs drills, which are tests in which one house of the circle simulates an outage.
// [drill.Runner] implements it.
type DrillRunner interface {
	Run(ctx context.Context, house, keeper, password string, report func(drill.Progress)) (drill.Report, error)
	LastReport() (drill.Report, bool)
	SetOutageConsent(ctx context.Context, consents bool) error
}

// Scrubber verifies the data that the box stores and manages its corrupt journals. A journal is a
// local log of writes that no other house has yet. [raftnode.Node] implements the interface.
type Scrubber interface {
	// Scrub reads and verifies all data of the box.
	Scrub(ctx context.Context, report func(scrub.Status)) (scrub.PassStats, error)
	// QuarantinedJournals lists the journals that were set aside because they are corrupt. A
	// journal is a local log of writes that no other house has yet.
	QuarantinedJournals() []raftnode.QuarantinedJournal
	// DiscardQuarantinedJournals deletes the journals (local logs of unreplicated writes) that were
	// set aside because they are corrupt.
	DiscardQuarantinedJournals() error
}

// Retirer takes this box out of its circle. [circle.Circle] implements it.
type Retirer interface {
	RetireThisBox(ctx context.Context, report func(circle.RetireProgress)) error
	CancelRetire(ctx context.Context) error
	// HasRetired reports whether the box has left its circle.
	HasRetired() bool
	// IsOnlyMember reports whether this is the only box of its circle.
	IsOnlyMember() bool
}

// FactoryResetter erases a box that has left its circle or is the only box in it. The box then
// starts again without any data. For any other box, the reset returns an error and changes nothing.
type FactoryResetter interface {
	FactoryReset() error
}

// ClaimGuard decides who may become the keeper of a new box. It mirrors the interface of the same
// name in package web.
type ClaimGuard interface {
	NeedsCode(from netip.Addr) bool
	Check(from netip.Addr, code string) error
}

// Authenticator checks a user's password. [account.Authenticator] implements it.
type Authenticator interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
}

// NearbyBoxLister finds boxes that appear to be in the same house as this box.
type NearbyBoxLister interface {
	// SuspectedSameHouseBoxes returns the IDs and names of the nearby boxes for which no keeper has
	// yet said whether they are in the same house as this box.
	SuspectedSameHouseBoxes(ctx context.Context) ([]facts.Box, error)
}

// BoxSettingsStore reads and changes the settings that the keeper has chosen for this box.
// [circle.Circle] implements it.
type BoxSettingsStore interface {
	BoxSettings() (circlestate.BoxSettings, error)
	UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
}

// Updater installs signed system updates. The box restarts automatically after an update.
// [update.Updater] implements the interface.
type Updater interface {
	RunningRelease() layout.ReleaseInfo
	OnTrial() (bool, error)
	Install(ctx context.Context, r io.Reader) (layout.ReleaseInfo, error)
	InstallFromURL(ctx context.Context, address string) (layout.ReleaseInfo, error)
	// PostponeAutoUpdates stops the box from installing updates from other boxes until the given time.
	PostponeAutoUpdates(until time.Time) error
	// PostponedUntil returns the time until which updates are postponed.
	PostponedUntil() time.Time
}

// DataDiskSelector moves the data of this box to another disk, and erases the disks that the data
// has left. [datadisk.Manager] implements it.
type DataDiskSelector interface {
	CandidateDisks() []datadisk.CandidateDisk
	UnsuitableDisks() []error
	OldDisks() []datadisk.CandidateDisk
	FormatAndAssign(ctx context.Context, device, typed string) (datadisk.CandidateDisk, error)
	EraseOldDisk(device, typed string) error
	Status() datadisk.Status
	Cancel() error
}

// ExternalPeerConfig configures the use of peers outside the circle: public DHT peers and rented
// relays.
type ExternalPeerConfig interface {
	SetPublicDHTEnabled(on bool) error
	DirectorySettings() bootconfig.Directories
	ChangeDirectorySettings(bootconfig.Directories) error
	// RentedRelays returns the relays that the keeper has configured.
	RentedRelays() []addrbook.RentedRelay
	// SetRentedRelays replaces the configured relays.
	SetRentedRelays(relays []addrbook.RentedRelay) error
}

// AddressStore holds the addresses that the keeper enters for boxes. [circle.Circle] implements it.
type AddressStore interface {
	BoxAddresses() ([]circle.BoxAddress, error)
	SetBoxAddress(ctx context.Context, tr *i18n.Translator, by ident.AccountID, box roster.Box, text string) (message string, err error)
	FindBox(name string) (roster.Box, error)
	PeerPort() int
}

// StatusReporter reports the status of the circle. monitor.Monitor implements it.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
}

var (
	_ DrillRunner = (*drill.Runner)(nil)
	_ Scrubber    = (*raftnode.Node)(nil)
	_ Retirer     = (*circle.Circle)(nil)
)

// Pages serves the maintenance pages.
type Pages struct {
	DrillRunner         DrillRunner
	Scrubber            Scrubber
	SelfTester          SelfTester
	Retirer             Retirer
	Updater             Updater          // nil if the box does not install updates
	DataDiskSelector    DataDiskSelector // nil if the host computer decides where the data is stored
	ExternalPeerConfig  ExternalPeerConfig
	AddressStore        AddressStore
	NearbyBoxLister     NearbyBoxLister
	BoxSettingsStore    BoxSettingsStore
	StatusReporter      StatusReporter
	FactoryResetter     FactoryResetter
	RecordBackupRestore func(context.Context) error // records that the box was restored from an old backup
	CheckDirectories    func(context.Context) []p2papi.DirectoryCheck
	ClaimGuard          ClaimGuard
	Authenticator       Authenticator

	drillJob      page.Job[drillState]
	scrubJob      page.Job[scrub.Status]
	retireJob     page.Job[retireState]
	diskFormatJob page.Job[string] // the job's progress value is the name of the disk

	pendingRelease atomic.Pointer[layout.ReleaseInfo] // the release that the box is about to boot, or nil
	directoryJob   page.Job[[]p2papi.DirectoryCheck]
}

// Routes returns the handlers and templates of the pages. Two of them need no login, because a box
// that has left its circle has no accounts to log in with.
func (p *Pages) Routes() page.Routes {
	public := map[string]page.Handler{"GET /box/retire": p.handleRetirePage, "POST /box/anew": p.handleFactoryReset}
	return page.Routes{Templates: Templates, LoginOptional: public, Authenticated: map[string]page.Handler{
		"GET /circle/addresses":      func(q *page.Request) error { return p.renderAddressesPage(q, q.NewForm()) },
		"POST /circle/addresses":     p.handleSetAddress,
		"GET /circle/drill":          p.handleDrillPage,
		"POST /circle/drill":         p.handleStartDrill,
		"POST /circle/drill/consent": page.WithCommitTimeout(p.handleSetDrillConsent),
		"GET /live/drill":            p.handleLiveDrill,
		"POST /box/unsent":           page.WithCommitTimeout(p.handleDiscardCorruptJournals),
		"POST /box/restored":         page.WithCommitTimeout(p.handleRecordBackupRestore),
		"POST /box/scrub":            p.handleStartScrub,
		"GET /live/scrub":            p.handleLiveScrub,
		"POST /box/update":           p.handleUploadUpdate,
		"GET /live/update":           p.handleLiveUpdateStatus,
		"POST /box/update/from":      p.handleFetchUpdate,
		"POST /box/update/when":      page.WithCommitTimeout(p.handleSetUpdatePolicy),
		"POST /box/strangers":        p.handleSetPublicDHT,
		"POST /box/directories":      p.handleSetDirectories,
		"POST /box/directories/test": p.handleCheckDirectories,
		"GET /live/directories":      p.handleLiveDirectoryCheck,
		"POST /box/relays":           page.WithCommitTimeout(p.handleSetRentedRelays),
		"POST /box/elsewhere":        page.WithCommitTimeout(p.handleConfirmNearbyBoxIsElsewhere),
		"GET /box/disk":              func(q *page.Request) error { return p.renderDiskPage(q, q.NewForm(), "") },
		"POST /box/disk/erase":       p.handleEraseOldDisk,
		"POST /box/disk/stop":        p.handleStopDiskJob,
		"POST /box/disk":             p.handleStartDiskMove,
		"GET /live/disk":             p.handleLiveDiskJob,
		"POST /box/retire":           p.handleStartRetire,
		"POST /box/stay":             page.WithCommitTimeout(p.handleCancelRetire),
		"GET /live/retire":           p.handleLiveRetire,
		"GET /box/selftest":          p.handleSelfTestPage,
		"POST /box/selftest":         p.handleStartSelfTest,
		"GET /box/selftest/report":   p.handleSelfTestReport,
		"GET /live/selftest":         p.handleLiveSelfTest,
		"GET /box/care":              p.handleMaintenancePage,
	}}
}

// handleRecordBackupRestore records the keeper's statement that this box was restored from an old
// backup.
func (p *Pages) handleRecordBackupRestore(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	if err := p.RecordBackupRestore(q.R.Context()); err != nil {
		return err
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate("restored.done")})
	return nil
}
