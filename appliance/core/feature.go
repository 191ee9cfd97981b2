package core

import (
	"context"
	"fmt"
	"net/http"
	"reflect"

	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/frontend/gateway"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/screen"
	"redhen/appliance/health/rules"
	"redhen/images/disk/datadisk"
	"redhen/provision/ident"
	"redhen/raftnode"
)

// Feature is what one folder below appliance/feature adds to a box. Only Name is required. The box
// calls a feature through these fields and in no other way. A hook has a single owner, unless
// [CheckHooks] knows it as a list.
type Feature struct {
	// Name is the name of the feature's folder, which also holds its messages.
	Name string

	Operations []ops.Operation // for commands and pages
	Pages      []page.Routes   // served unless HTTP is disabled
	Workers    []Worker
	Protocol   Protocol

	// SpaceRules say how the feature's kinds of space are opened.
	SpaceRules spaceprovider.Rules
	// HostedSites tells the gateway which host names belong to sites.
	HostedSites gateway.HostedSites
	// Archive is the node's last source of chunks.
	Archive raftnode.Archive
	Health  Health

	// OnUserActivity is called when a user has authenticated in person, or has opened a page.
	OnUserActivity func(ident.AccountID)
	// OnPasswordLogin is called after a login with the login form, before the response is written.
	OnPasswordLogin func(*page.Request) error
	// OnNewAppPassword is [ops.Accounts.SetDeletesPhotos].
	OnNewAppPassword func(ctx context.Context, user ident.AccountID, appPasswordID string, deletesPhotos bool) error
	// OnBlankBoxInfo completes the description of a box that is in no circle.
	OnBlankBoxInfo func(*boxapi.BoxInfo)
	// NameDependents is [ops.Domains.Dependents].
	NameDependents func(context.Context, boxapi.DomainStatus) []boxapi.NameDependent
	// OnScreen completes what the box's screen is about to show.
	OnScreen func(*screen.State)
	// UsesDisk keeps the box from erasing the named disk for another purpose.
	UsesDisk func(name string) bool
	// HasUnsavedData delays automatic updates, because a restart could lose changes that only this box
	// has. The feature must report a fault if that lasts.
	HasUnsavedData func() bool
	// DiskAdopter lets a blank box continue from a data disk.
	DiskAdopter DiskAdopter
}

// Module is a [Feature], or a struct that embeds one and has further fields for the features that
// depend on it.
type Module interface{ Contribution() *Feature }

// Contribution implements [Module].
func (f *Feature) Contribution() *Feature { return f }

// FindModule returns the module that has the type T. It panics if there is none.
func FindModule[T Module](modules []Module) T {
	for _, m := range modules {
		if found, ok := m.(T); ok {
			return found
		}
	}
	panic(fmt.Sprintf("the box has no feature of type %v", reflect.TypeFor[T]()))
}

// FeatureList says which features a box has.
type FeatureList struct {
	// New creates the features each time the box opens. Their order is also that of the cards and
	// menu entries of the same group; see [page.Routes].
	New func(*Core) []Module
	// Early holds the hooks of the few features that must act while the box is not open.
	Early []EarlyHooks
}

// EarlyHooks are called without a [Core]: before the box opens, and while it cannot. Each field may
// be nil.
type EarlyHooks struct {
	// PrepareStateDir is called when the state directory is locked and none of its files is open. It
	// reports whether it has replaced the box's data.
	PrepareStateDir func(*Config) (isReplaced bool, err error)
	// WrapServer wraps every HTTP server on the network, including that of a box that cannot start.
	WrapServer func(http.Handler) http.Handler
	// OwnsRequest selects the requests that ServeUnavailable answers at a degraded box, because their
	// clients cannot read a web page.
	OwnsRequest      func(*http.Request) bool
	ServeUnavailable func(http.ResponseWriter)
}

// Health adds to the facts from which package rules finds faults. Each field may be nil.
type Health struct {
	// AddFacts is called for every observation, and must not wait for other boxes.
	AddFacts func(*rules.Facts)
	// AddSlowFacts is called for reports and alerts; see [monitor.Config.AddServiceFacts].
	AddSlowFacts func(context.Context, *rules.Facts)
	// AddAlertFacts is called only for alerts.
	AddAlertFacts func(*rules.Facts)
}

// DiskAdopter finds the disks with an earlier box's data, and makes this box continue as that box.
type DiskAdopter interface {
	AdoptableDisks() []datadisk.CandidateDisk
	AdoptDisk(device string) (datadisk.CandidateDisk, error)
}

// PageSet is a package of pages.
type PageSet interface{ Routes() page.Routes }

// PagesOf returns the routes of the given pages.
func PagesOf(sets ...PageSet) (list []page.Routes) {
	for _, s := range sets {
		list = append(list, s.Routes())
	}
	return list
}
