package boot

import (
	"redhen/appliance/core"
	"redhen/appliance/feature/devices"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/handovers"
	"redhen/appliance/feature/losthouse"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/security"
	"redhen/appliance/feature/splits"
	"redhen/appliance/frontend/web"
)

// addPendingPages passes on the pages that package web still names.
func addPendingPages(modules []core.Module, cfg *web.Config, pages *web.Features) {
	for _, m := range modules {
		switch m := m.(type) {
		case *files.Module:
			pages.FilePages = m.FilePages
		case *photos.Module:
			pages.PhotoPages = m.PhotoPages
		case *devices.Module:
			pages.ConnectPages = m.ConnectPages
		case *losthouse.Module:
			pages.RecoveryPages = m.RecoveryPages
		case *security.Module:
			pages.ResetWarning = m.SecurityPages.ResetWarning
		case *handovers.Module:
			cfg.Handover = m.Manager
		case *splits.Module:
			cfg.Splits = m.Manager
		}
	}
}
