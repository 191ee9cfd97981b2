// Package devices connects users' phones and computers, and tells users whether their uploads arrive.
package devices

import (
	"context"
	"net/http"
	"path/filepath"

	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/core"
	"redhen/appliance/feature/devices/connectui"
	"redhen/appliance/feature/devices/device"
	"redhen/appliance/feature/devices/lostui"
	"redhen/appliance/feature/devices/syncpause"
	"redhen/appliance/feature/files"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/rules"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// Module is the feature.
type Module struct {
	core.Feature
	Tracker      *device.Tracker
	ConnectPages *connectui.Pages
}

// New returns the feature.
func New(c *core.Core, browser *files.Module) *Module {
	m := &Module{Tracker: newTracker(c)}
	pauses := newPauses(c, m.Tracker)
	m.ConnectPages = &connectui.Pages{
		Pauses:                pauses,
		AppPasswords:          c.Circle,
		AccountFinder:         c.Circle,
		LoginFlows:            c.Authenticator,
		Status:                c.Status,
		PublicDomain:          c.WorkingDomain,
		HouseRoutes:           c.Gateway.Routes,
		HouseOfVisitor:        c.Gateway.DomainManager.HouseOfVisitor,
		Devices:               m.Tracker,
		Spaces:                c.Spaces,
		FreshReport:           c.Status.FreshReport,
		DescribeUploadReaders: browser.FilePages.DescribeUploadReaders,
		ConfirmAccessChange:   browser.FilePages.ConfirmAccessChange,
		WarnOfFiledFiles:      browser.FilePages.WarnOfFiledFiles,
	}
	if browser.FilePages != nil { // nil on a box without web pages
		browser.FilePages.RecognizeCameraUploads(m.Tracker.FindCameraUploads)
	}
	lostPages := &lostui.Pages{
		Circle:          c.Circle,
		CircleState:     c.Node,
		Authenticator:   c.Authenticator,
		Audit:           c.Audit,
		Devices:         m.Tracker,
		CatchUp:         c.CatchUp,
		OfflineBoxNames: c.OfflineBoxNames,
	}
	m.Feature = core.Feature{
		Name:    "devices",
		Pages:   core.PagesOf(m.ConnectPages, lostPages),
		Workers: []core.Worker{{Name: "device status", Run: m.Tracker.Run}},
		Protocol: core.Protocol{
			Middleware: map[core.Stage]func(http.Handler) http.Handler{
				core.StageDevices: func(next http.Handler) http.Handler { return m.Tracker.Middleware(pauses.Middleware(next)) },
			},
			WebDAV: dav.Hooks{Uploads: device.UploadObserver{}, AdmitListing: syncpause.AdmitListing},
		},
		OnNewAppPassword: m.Tracker.SetDeletesPhotos,
		SpaceRules:       spaceprovider.Rules{BeforePurge: m.rememberPurged},
		Health:           core.Health{AddAlertFacts: func(f *rules.Facts) { f.StoppedDevices = m.Tracker.StoppedDevices() }},
	}
	return m
}

// rememberPurged runs before the trash is emptied. Deleted photos are still recognised afterwards, if
// a phone uploads them again, and photos that a rewind removed still count as missing.
func (m *Module) rememberPurged(ctx context.Context, sp circlestate.Space) {
	m.Tracker.RememberTrash(ctx, sp)
	m.Tracker.RememberRewinds(ctx, sp)
}

func newPauses(c *core.Core, tracker *device.Tracker) *syncpause.Manager {
	return syncpause.New(syncpause.Config{
		Vault:           c.Vault,
		ViewCircleState: c.Node.ViewCircleState,
		FormatLevel:     c.Node.CircleFormatLevel,
		LastRestore:     c.RestoreDetector.LastRestore,
		MayMovePhotos:   tracker.MayDeletePhotos,
		Now:             c.LocalTime,
		Logger:          c.Log,
	})
}

func newTracker(c *core.Core) *device.Tracker {
	cfg := device.Config{
		Box:             c.BoxID,
		Vault:           c.Vault,
		ViewCircleState: c.Node.ViewCircleState,
		Now:             c.LocalTime,
		Logger:          c.Log,
		OpenSpace:       func(id ident.ShardID) device.Space { return c.Node.Space(id) },
		OpenFiles:       c.Spaces.Space,
		FormatLevel:     c.Node.CircleFormatLevel,
		IsOnline:        c.Node.IsPeerOnline,
		BoxAddrs:        c.Host.AnnouncedAddrsOf,
		IsHouseName: func(host string) bool {
			boxes, _ := c.Gateway.DomainManager.BoxesForHost(page.NormalizeHost(host))
			return len(boxes) > 0
		},
	}
	if !c.IsKeyless {
		cfg.Net = c.Transport
		cfg.LedgerPath = filepath.Join(c.DataDir, statedir.DeviceUploadsFile)
	}
	return device.New(cfg)
}
