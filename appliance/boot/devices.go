package boot

import (
	"context"
	"path/filepath"

	"redhen/appliance/feature/devices/device"
	"redhen/appliance/files/trash"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

func (a *Appliance) newDeviceTracker() *device.Tracker {
	cfg := device.Config{
		Box: a.boxIdentity.ID, Vault: a.gateway.Vault, ViewCircleState: a.raftNode.ViewCircleState, Now: a.localTime, Logger: a.log,
		OpenSpace:   func(id ident.ShardID) device.Space { return a.raftNode.Space(id) },
		OpenFiles:   a.spaceProvider.Space,
		FormatLevel: a.raftNode.CircleFormatLevel,
		IsOnline:    a.raftNode.IsPeerOnline,
		IsHouseName: func(host string) bool {
			boxes, _ := a.gateway.DomainManager.BoxesForHost(page.NormalizeHost(host))
			return len(boxes) > 0
		},
	}
	if !a.boxIdentity.IsKeyless {
		cfg.Net = a.peerTransport
		cfg.LedgerPath = filepath.Join(a.dataPath, statedir.DeviceUploadsFile)
	}
	return device.New(cfg)
}

// trashPurger returns the component that empties the trash. Deleted photos are still recognised
// afterwards, if a phone uploads them again, and photos that a rewind removed still count as missing.
func (a *Appliance) trashPurger() trash.Purger {
	p := a.spaceProvider.TrashPurger(a.localTime)
	p.BeforePurge = func(ctx context.Context, sp circlestate.Space) {
		a.frontendServices.devices.RememberTrash(ctx, sp)
		a.frontendServices.devices.RememberRewinds(ctx, sp)
	}
	return p
}
