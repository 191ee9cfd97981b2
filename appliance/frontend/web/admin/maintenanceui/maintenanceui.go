// Package maintenanceui is the pages by which people look after a circle and their box: fire
// drills, reading everything again, updates, the help of strangers, leaving for good.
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
	"redhen/appliance/health/status"
	"redhen/images/disk/datadisk"
	"redhen/images/layout"
	"redhen/provision/ident"
	"redhen/provision/p2p/addrbook"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/maintenance/scrub"
)

// Templates are the pages.
//
//go:embed templates
var Templates embed.FS

// DrillRunner are the fire drills of the circle; *drill.Runner is one.
type DrillRunner interface {
	Run(ctx context.Context, house, keeper, password string, report func(drill.Progress)) (drill.Report, error)
	LastReport() (drill.Report, bool)
	SetConsent(ctx context.Context, consents bool) error
}

// Scrubber looks after what the box keeps; *raftnode.Node is one.
type Scrubber interface {
	// Scrub reads everything again.
	Scrub(ctx context.Context, report func(scrub.Status)) (scrub.PassStats, error)
	// QuarantinedJournals lists the damaged notes of what no other house has yet; DiscardQuarantinedJournals removes them.
	QuarantinedJournals() []raftnode.QuarantinedJournal
	DiscardQuarantinedJournals() error
}

// Retirer takes this box out of its circle; *circle.Circle does it.
type Retirer interface {
	Retire(ctx context.Context, report func(circle.RetireProgress)) error
	CancelRetire(ctx context.Context) error
	// HasRetired reports whether it has left, Alone whether it is the only box of its circle.
	HasRetired() bool
	IsOnlyMember() bool
}

// FactoryResetter makes a fresh box of one that left its circle, or is alone in it: the box begins
// again and has nothing any more. Any other stays as it is, with an error.
type FactoryResetter interface {
	FactoryReset() error
}

// ClaimGuard guards a fresh box, as in web.
type ClaimGuard interface {
	NeedsCode(from netip.Addr) bool
	Check(from netip.Addr, code string) error
}

// Authenticator know whether a password is right; *account.Authenticator does it.
type Authenticator interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
}

// NearbyBoxLister are boxes that seem to stand in this house.
type NearbyBoxLister interface {
	// UnconfirmedNeighbours lists those for which nobody has answered, by ID and name.
	UnconfirmedNeighbours(ctx context.Context) ([]status.BoxFacts, error)
}

// BoxSettingsStore notes what the keeper of this box decides; *circle.Circle does it.
type BoxSettingsStore interface {
	BoxSettings() (circlestate.BoxSettings, error)
	UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
}

// Updater installs signed systems; *update.Updater does it. The box restarts by itself
// after an update.
type Updater interface {
	Running() layout.ReleaseInfo
	OnTrial() (bool, error)
	Install(ctx context.Context, r io.Reader) (layout.ReleaseInfo, error)
	InstallFromURL(ctx context.Context, address string) (layout.ReleaseInfo, error)
	// Postpone has the box take nothing from friends until then; Postponed says until when.
	Postpone(until time.Time) error
	PostponedUntil() time.Time
}

// DataDiskSelector are the disks that could keep the data of this box. Once one is chosen, which
// takes minutes, the box restarts by itself and moves there.
type DataDiskSelector interface {
	Candidates() []datadisk.Candidate
	FormatAndAssign(ctx context.Context, device, typed string) (datadisk.Candidate, error)
}

// ExternalPeerConfig is the switch for the help of others than the circle's boxes.
type ExternalPeerConfig interface {
	SetPublicDHTEnabled(on bool) error
	// RentedRelays are the relays that the keeper named; Rent names others in their place.
	RentedRelays() []addrbook.RentedRelay
	SetRentedRelays(relays []addrbook.RentedRelay) error
}

// StatusReporter say how the circle is; *status.Monitor does.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
}

var (
	_ DrillRunner = (*drill.Runner)(nil)
	_ Scrubber    = (*raftnode.Node)(nil)
	_ Retirer     = (*circle.Circle)(nil)
)

// Pages are the pages.
type Pages struct {
	Drills        DrillRunner
	Scrubber      Scrubber
	Retirer       Retirer
	Updater       Updater          // nil: the box takes no updates
	Disks         DataDiskSelector // nil: the box keeps its data where its computer does
	ExternalPeers ExternalPeerConfig
	NearbyBoxes   NearbyBoxLister
	BoxSettings   BoxSettingsStore
	Status        StatusReporter
	Resetter      FactoryResetter
	RecordRestore func(context.Context) error // records a restore from an old copy
	ClaimGuard    ClaimGuard
	Authenticator Authenticator
	// ConsentsToDrills reports whether this box takes part in drills.
	ConsentsToDrills func() bool

	drillJob    page.Job[drillState]
	scrubJob    page.Job[scrub.Status]
	retireJob   page.Job[retireState]
	diskMoveJob page.Job[string] // the disk, in words

	pendingRelease atomic.Pointer[layout.ReleaseInfo] // the release for which the box is about to restart; nil: none
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /circle/drill":          p.handleDrillPage,
		"POST /circle/drill":         p.handleStartDrill,
		"POST /circle/drill/consent": page.WithCommitTimeout(p.handleSetDrillConsent),
		"GET /live/drill":            p.handleLiveDrill,
		"POST /box/unsent":           page.WithCommitTimeout(p.handleDiscardCorruptJournals),
		"POST /box/restored":         page.WithCommitTimeout(p.handleRecordRestore),
		"POST /box/scrub":            p.handleStartScrub,
		"GET /live/scrub":            p.handleLiveScrub,
		"POST /box/update":           p.handleUploadUpdate,
		"GET /live/update":           p.handleLiveUpdateStatus,
		"POST /box/update/from":      p.handleFetchUpdate,
		"POST /box/update/when":      page.WithCommitTimeout(p.handleSetUpdatePolicy),
		"POST /box/strangers":        p.handleSetPublicDHT,
		"POST /box/relays":           page.WithCommitTimeout(p.handleSetRentedRelays),
		"POST /box/elsewhere":        page.WithCommitTimeout(p.handleConfirmOtherHouse),
		"POST /box/disk":             p.handleStartDiskMove,
		"GET /live/disk":             p.handleLiveDiskMove,
		"POST /box/retire":           p.handleStartRetire,
		"POST /box/stay":             page.WithCommitTimeout(p.handleCancelRetire),
		"GET /live/retire":           p.handleLiveRetire,
		"GET /box/care":              p.handleMaintenancePage,
	}
}

// PublicRoutes lists what anybody may open: a box that has left knows nobody any more.
func (p *Pages) PublicRoutes() map[string]page.Handler {
	return map[string]page.Handler{"GET /box/retire": p.handleRetirePage, "POST /box/anew": p.handleFactoryReset}
}

// handleRecordRestore takes the keeper's word that this box was restored from an old copy.
func (p *Pages) handleRecordRestore(q *page.Request) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	if err := p.RecordRestore(q.R.Context()); err != nil {
		return err
	}
	q.RedirectFlash("/box/care", page.Flash{Text: q.Translate("restored.done")})
	return nil
}
