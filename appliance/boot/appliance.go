// Package boot opens the components of a box and runs them together with its features: the Raft log,
// the chunk store, the connections to other boxes, the Raft node, and the HTTP frontends. It also runs
// a box that is locked, degraded or cannot start. It imports no feature.
//
// # Terms
//
//   - The circle state is the replicated data about the circle itself, such as accounts and
//     settings. It includes the roster, which lists the boxes of the circle.
//   - A space is a tree of files: those of a user, an album or a site. A shard is one Raft group,
//     and a replica is one box's copy of a shard. The placement of a shard says which boxes should
//     hold replicas.
//   - A chunk is a piece of a file, named by its hash.
//   - An era is a period in the history of a shard. A new era begins when the shard continues
//     without most of its voters.
//   - To claim a new box is to become its keeper. A gift is a box that a keeper has prepared for a
//     friend. A drill is a rehearsal of the loss of a house.
//   - The format level identifies the data formats that all boxes of a circle can read.
//   - A release is on trial after an update until it is confirmed. Until then the box may roll back
//     to the previous release.
package boot

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"time"

	"redhen/appliance/circle/staleroster"
	"redhen/appliance/core"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/api/ops"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/appliance/system/reset"
	"redhen/images/layout"
	"redhen/raftnode"
)

// Config configures a box and names its features.
type Config struct {
	core.Config
	Features core.FeatureList
	// OnRunning is optional. Serve calls it with each box that it runs, and with nil when that box has
	// stopped.
	OnRunning func(*Appliance)

	migrationErr error // set by Serve if the last step of the migration to encrypted storage failed
}

// Appliance is the running software of a box.
type Appliance struct {
	*machine
	storage      *storage
	core         *core.Core
	condition    *condition
	names        localNames
	rosterSyncer *staleroster.Syncer
	claimCode    string // proves ownership of the box, to become its keeper or reset a forgotten password

	modules    []core.Module
	features   features
	operations *ops.Registry
	frontends  *frontends
}

// Open opens the box's storage and its ports. The box is reachable and answers requests only once
// Run is called.
func Open(cfg Config) (*Appliance, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	useClearKey(cfg)
	return openAppliance(cfg, func() {})
}

// openAppliance implements Open. It calls releasePort just before it opens the HTTP listener. Until
// then, the fallback server, which explains to users why the box is not running, can keep using the
// HTTP port.
func openAppliance(cfg Config, releasePort func()) (_ *Appliance, err error) {
	a := &Appliance{
		machine: newMachine(cfg),
		storage: &storage{cfg: cfg, log: cfg.Logger, unlockStateDir: func() {}, stopNodeDependencies: func() {}},
	}
	a.core = &core.Core{Config: &a.cfg.Config, Log: a.log}
	a.condition = &condition{core: a.core, disk: newStateDisk(cfg)}
	defer func() {
		if p := recover(); p != nil { // return a panic as an error, because one that is caused by data on the disk would crash the box at every start
			a.log.Error("panic during startup", "stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", p)
		}
		if err != nil {
			a.close()
		}
	}()
	steps := []func() error{
		a.storage.openStateDir,
		a.storage.openStorage,
		a.openIdentity,
		a.openNetworkAndRaftNode,
		a.openCircle,
		a.openGateway,
		a.openCircleServices,
		a.openFeatures,
		a.openFrontends,
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return nil, err
		}
	}
	releasePort()
	if reset.IsArchivePending(cfg.StateDir) { // the keeper requested a reset through the fallback server while the box was opening
		return nil, raftnode.ErrRestartRequired
	}
	if err := a.openHTTPListener(); err != nil {
		return nil, err
	}
	a.condition.openedAt = time.Now()
	return a, nil
}

// close releases what Open acquired, in reverse order.
func (a *Appliance) close() {
	a.closeListeners()
	if a.core.Gateway != nil {
		a.core.Gateway.Close()
	}
	a.storage.stopNodeDependencies()
	if a.core.Host != nil && !a.storage.isP2PHostStarted {
		a.core.Host.Close() // the host never ran, but its ports must be released
	}
	if a.storage.nodeDependencyGroup != nil {
		if err := a.storage.nodeDependencyGroup.Wait(); err != nil {
			a.log.Error("box stopped with an error", "err", err)
		}
	}
	if a.core.Node != nil {
		a.core.Node.Close()
	}
	if a.storage.nodeDependencyGroup == nil && a.storage.raftLog != nil {
		a.storage.raftLog.Close() // the log never ran, so it has nothing to flush
	}
	if a.storage.chunkStore != nil {
		if err := a.storage.chunkStore.Close(); err != nil {
			a.log.Warn("cannot close chunk store", "err", err)
		}
	}
	a.storage.unlockStateDir()
}

// BoxInfo returns the identity, addresses and setup state of this box.
func (a *Appliance) BoxInfo() boxapi.BoxInfo {
	b := boxapi.BoxInfo{ID: a.core.BoxID, WebAddress: a.Addr(), PeerPort: a.core.Host.Port(), PeerAddresses: a.core.Host.Addrs(), MaxFormatLevel: layout.FormatLevel, DegradedReason: a.DegradedReason()}
	if !b.DegradedReason.IsZero() {
		return b
	}
	b.ClaimCode, b.HasPrintedClaimCode, b.FirstBoot = a.claimCode, a.firstBoot.HasClaimCode(), boxapi.NewFirstBootStatus(i18n.English(), a.firstBoot.State())
	if a.firstBoot.IsGift() {
		b.ClaimCode = "" // a box prepared as a gift accepts only its printed code, not this one
	}
	b.CircleFormatLevel, _, _ = a.core.Circle.FormatLevels() // zero if unknown
	r := a.core.Circle.Roster()
	if r == nil {
		a.features.onBlankBoxInfo(&b)
		return b
	}
	me, _ := r.Box(b.ID)
	h, _ := r.House(me.House)
	b.IsGift, b.HasLeftCircle = me.IsUnclaimedGift, a.core.Circle.HasRetired()
	if !b.IsGift && !b.HasLeftCircle && b.FirstBoot.Phase != firstboot.StageAwaitingNewPassword {
		b.ClaimCode = ""
	}
	b.IsClaimed, b.CircleName, b.Name, b.HouseName = r.IsActive(b.ID) || me.Status.IsLockedOut(), r.Name(), me.Name, h.Name
	return b
}

// errWebUINotServing means that the box's own web UI did not answer a health check.
var errWebUINotServing = errors.New("the web UI is not responding")

// checkWebUIServing returns an error if the box is degraded or its web UI does not answer /healthz. It
// uses the IP address, because not every Linux system resolves the name localhost.
func (a *Appliance) checkWebUIServing(ctx context.Context) error {
	if why := a.DegradedReason(); !why.IsZero() {
		return fmt.Errorf("the box is degraded: %s", why.Code)
	}
	if a.httpListener != nil && boxapi.CheckWebServer(ctx, a.Addr()) != nil {
		return errWebUINotServing
	}
	return nil
}
