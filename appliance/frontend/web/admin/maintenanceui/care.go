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

// Drills are the fire drills of the circle; *drill.Drills is one.
type Drills interface {
	Run(ctx context.Context, house, keeper, password string, tell func(drill.Step)) (drill.Report, error)
	Last() (drill.Report, bool)
	SetConsent(ctx context.Context, consents bool) error
}

// Scrubber looks after what the box keeps; *raftnode.Node is one.
type Scrubber interface {
	// Scrub reads everything again.
	Scrub(ctx context.Context, tell func(scrub.Status)) (scrub.Round, error)
	// Damaged lists the damaged notes of what no other house has yet; GiveUpDamaged removes them.
	Damaged() []raftnode.DamagedJournal
	GiveUpDamaged() error
}

// Leaving takes this box out of its circle; *circle.Circle does it.
type Leaving interface {
	Retire(ctx context.Context, tell func(circle.Leaving)) error
	StayAfterAll(ctx context.Context) error
	// Left reports whether it has left, Alone whether it is the only box of its circle.
	Left() bool
	Alone() bool
}

// Anew makes a fresh box of one that left its circle, or is alone in it: the box begins
// again and has nothing any more. Any other stays as it is, with an error.
type Anew interface {
	BeginAnew() error
}

// Claim guards a fresh box, as in web.
type Claim interface {
	NeedsCode(from netip.Addr) bool
	Check(from netip.Addr, code string) error
}

// Sessions know whether a password is right; *account.Accounts does it.
type Sessions interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
}

// Neighbours are boxes that seem to stand in this house.
type Neighbours interface {
	// Neighbours lists those for which nobody has answered, by ID and name.
	Neighbours(ctx context.Context) ([]status.BoxFacts, error)
}

// Wishes notes what the keeper of this box decides; *circle.Circle does it.
type Wishes interface {
	BoxWishes() (circlestate.BoxSettings, error)
	Wish(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
}

// Updates installs signed systems; *update.Updater does it. The box restarts by itself
// after an update.
type Updates interface {
	Running() layout.About
	OnTrial() (bool, error)
	Install(ctx context.Context, r io.Reader) (layout.About, error)
	FromURL(ctx context.Context, address string) (layout.About, error)
	// Postpone has the box take nothing from friends until then; Postponed says until when.
	Postpone(until time.Time) error
	Postponed() time.Time
}

// DataDisks are the disks that could keep the data of this box. Once one is chosen, which
// takes minutes, the box restarts by itself and moves there.
type DataDisks interface {
	Targets() []datadisk.Target
	Choose(ctx context.Context, device, typed string) (datadisk.Target, error)
}

// Strangers is the switch for the help of others than the circle's boxes.
type Strangers interface {
	SetStrangers(on bool) error
	// Rented are the relays that the keeper named; Rent names others in their place.
	Rented() []addrbook.Rented
	Rent(relays []addrbook.Rented) error
}

// Reports say how the circle is; *status.Watch does.
type Reports interface {
	Report(ctx context.Context) (status.Report, error)
}

var (
	_ Drills   = (*drill.Drills)(nil)
	_ Scrubber = (*raftnode.Node)(nil)
	_ Leaving  = (*circle.Circle)(nil)
)

// Pages are the pages.
type Pages struct {
	Drills    Drills
	Scrubber  Scrubber
	Leaving   Leaving
	Updates   Updates   // nil: the box takes no updates
	Disks     DataDisks // nil: the box keeps its data where its computer does
	Strangers Strangers
	Near      Neighbours
	Wishes    Wishes
	Status    Reports
	Anew      Anew
	Restored  func(context.Context) error // records a restore from an old copy
	Claim     Claim
	Sessions  Sessions
	// Consents reports whether this box takes part in drills.
	Consents func() bool

	drill  page.Errand[drilling]
	scrub  page.Errand[scrub.Status]
	retire page.Errand[leaving]
	disk   page.Errand[string] // the disk, in words

	next atomic.Pointer[layout.About] // the release for which the box is about to restart; nil: none
}

// Routes lists what people who are logged in may open, and send.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET /circle/drill":          p.drillPage,
		"POST /circle/drill":         p.beginDrill,
		"POST /circle/drill/consent": page.Deciding(p.consent),
		"GET /live/drill":            p.liveDrill,
		"POST /box/unsent":           page.Deciding(p.giveUpUnsent),
		"POST /box/restored":         page.Deciding(p.restored),
		"POST /box/scrub":            p.beginScrub,
		"GET /live/scrub":            p.liveScrub,
		"POST /box/update":           p.install,
		"GET /live/update":           p.liveTrial,
		"POST /box/update/from":      p.fetchUpdate,
		"POST /box/update/when":      page.Deciding(p.when),
		"POST /box/strangers":        p.strangers,
		"POST /box/relays":           page.Deciding(p.rent),
		"POST /box/elsewhere":        page.Deciding(p.elsewhere),
		"POST /box/disk":             p.beginDisk,
		"GET /live/disk":             p.liveDisk,
		"POST /box/retire":           p.beginRetire,
		"POST /box/stay":             page.Deciding(p.stay),
		"GET /live/retire":           p.liveRetire,
		"GET /box/care":              p.boxPage,
	}
}

// Open lists what anybody may open: a box that has left knows nobody any more.
func (p *Pages) Open() map[string]page.Handler {
	return map[string]page.Handler{"GET /box/retire": p.retirePage, "POST /box/anew": p.beginAnew}
}

// restored takes the keeper's word that this box was restored from an old copy.
func (p *Pages) restored(q *page.Request) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	if err := p.Restored(q.R.Context()); err != nil {
		return err
	}
	q.Tell("/box/care", page.Note{Text: q.Say("restored.done")})
	return nil
}
