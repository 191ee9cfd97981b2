package boot

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/account/langpref"
	"redhen/appliance/account/revocation"
	"redhen/appliance/account/vault"
	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/circle/staleroster"
	"redhen/appliance/core"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/frontend/gateway"
	"redhen/appliance/health/status"
	"redhen/appliance/public/relay/relayapi"
	"redhen/appliance/public/relayusage"
	"redhen/appliance/public/trafficcap"
	"redhen/appliance/system/clocksync"
	"redhen/appliance/system/firstboot"
	"redhen/appliance/system/release"
	"redhen/appliance/system/restore"
	"redhen/appliance/system/wifisetup"
	"redhen/provision/bootconfig"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport/p2ptransport"
	"redhen/raftnode/replica/recovery"
)

// openIdentity loads the box's key, and hands the storage to the core.
func (a *Appliance) openIdentity() error {
	s, c := a.storage, a.core
	if err := s.openIdentity(&a.identityRecord); err != nil {
		return err
	}
	a.condition.identity = s.identity
	c.BoxID = s.identity.ID
	c.Key = s.identity.Key
	c.IsKeyless = s.identity.IsKeyless
	c.DataDir = s.dataPath
	c.Chunks = s.chunkStore
	c.FreeSpace = s.freeSpace
	c.DiskSpace = s.diskSpace
	c.LocalTime = a.localTime
	return nil
}

// giftDefaults returns the settings that a gift inherits from this box.
func (a *Appliance) giftDefaults() bootconfig.Settings {
	return bootconfig.Settings{
		TimeZone:    a.timeZoneName(),
		Directories: a.core.Peers().DirectorySettings(),
		GiftHints:   bootconfig.GiftHints{InviterAddress: a.core.Host.TypedAddr(a.core.BoxID), DirectoryNodes: a.core.Host.DirectoryNodes()},
	}
}

// openNetworkAndRaftNode opens the p2p host and the Raft node. It starts the services on which the node
// depends: the Raft log, the host and the transport.
func (a *Appliance) openNetworkAndRaftNode() (err error) {
	hostConfig := a.cfg.HostConfig(a.core.Key, a.core.IsKeyless)
	hostConfig.Directories.DisableIPFS, hostConfig.Directories.DisableMainline = true, true // until the card has been read
	if a.core.Host, err = p2p.New(hostConfig); err != nil {
		return permanentError{err}
	}
	if a.core.Transport, err = p2ptransport.New(p2ptransport.Config{Host: a.core.Host, Logger: a.log}); err != nil {
		return err
	}
	relays := relayusage.New(relayusage.Config{Host: a.core.Host, QueryUsage: relayapi.Client{Transport: a.core.Host}.Usage, Logger: a.log})
	a.core.RelayUsage = relays
	var ctx context.Context
	ctx, a.storage.stopNodeDependencies = context.WithCancel(context.Background())
	a.storage.nodeDependencyGroup = &errgroup.Group{}
	a.storage.nodeDependencyGroup.Go(func() error { return a.storage.raftLog.Run(ctx) })
	a.storage.uploads = openUploadManagers(a.core.DataDir)
	a.core.Node, err = raftnode.Open(raftnode.Config{
		Box:                      a.core.BoxID,
		Dir:                      a.core.DataDir,
		RaftLog:                  a.storage.raftLog,
		ChunkStore:               a.core.Chunks,
		Net:                      a.core.Transport,
		Logger:                   a.log,
		SecondVoterDelay:         a.cfg.SecondVoterDelay,
		AbsenceHourLength:        a.cfg.AbsenceHour,
		FallbackPeers:            a.storage.identity.LastKnownMemberIDs(),
		SalvageRaftLog:           a.storage.readQuarantinedRaftLog,
		CircleTracesOnDisk:       a.storage.identity.DiskStateAtStartup,
		KeeperDiskReserveDivisor: core.KeeperReserveDivisor,
		EvictionNoticeHourLength: a.cfg.EvictionNoticeHour,
		VisitResumableUploads:    a.storage.uploads.visitChunks,
		IsCopyingPaused:          func(box ident.BoxID) bool { return relays.PauseWith(box) >= relayusage.PauseLargeFiles },
		IsReadingPaused:          func(box ident.BoxID) bool { return relays.PauseWith(box) >= relayusage.PauseAllFiles },
	})
	if err != nil {
		return err
	}
	a.core.Spaces = spaceprovider.New(a.core.Node, a.core.BoxID, a.core.Chunks)
	a.core.UserUploads = a.storage.uploads.users
	a.core.GuestUploads = a.storage.uploads.guests
	a.core.Thumbnails = thumbnail.New(thumbnail.Config{})
	a.core.Languages = langpref.New(a.core.Spaces, time.Now)
	a.core.Rewind = a.core.Spaces.NewRewindService()
	a.core.Transport.SetUploadLimit(a.uploadBandwidthLimit)
	a.storage.isP2PHostStarted = true
	a.storage.nodeDependencyGroup.Go(func() error { return a.core.Host.Run(ctx) })
	a.storage.nodeDependencyGroup.Go(func() error { return a.core.Transport.Run(ctx) })
	return nil
}

// uploadBandwidthLimit returns the upload bandwidth that the keeper of this box currently allows, in bytes
// per second. Zero means unlimited.
func (a *Appliance) uploadBandwidthLimit(time.Time) int64 {
	return circlestate.ReadBoxSettings(a.core.Node, a.core.BoxID).UploadLimitAt(a.localTime())
}

// openCircle opens the accounts and the component through which the circle is administered.
func (a *Appliance) openCircle() (err error) {
	a.core.Release = release.New(release.Config{
		UpdaterConfig: a.cfg.UpdateConfig,
		Dir:           a.cfg.StateDir,
		DataDir:       a.core.DataDir,
		CanaryPeriod:  a.cfg.UpdateCanaryPeriod,
		PollInterval:  a.cfg.UpdatePollInterval,
		Logger:        a.log,
	})
	hasher := account.NewHasher(a.cfg.PasswordHashCost)
	a.core.Revocations = revocation.Open(revocation.Config{
		Box:      a.core.BoxID,
		RaftNode: a.core.Node,
		FilePath: filepath.Join(a.core.DataDir, statedir.RevokedSessionsFile),
		Logger:   a.log,
	})
	a.core.Authenticator, err = account.New(account.Config{
		BoxKey:              a.core.Key,
		CircleState:         a.core.Node,
		PasswordHasher:      hasher,
		SessionRevocations:  a.core.Revocations,
		KnownLoginAddrsFile: filepath.Join(a.core.DataDir, statedir.LoginAddressHashesFile),
		OnUserActivity:      a.features.onUserActivity,
		CircleTime:          a.core.Node.AgreedTime,
		Logger:              a.log,
	})
	if err != nil {
		return err
	}
	a.core.Circle, err = circle.New(circle.Config{
		BoxKey:          a.core.Key,
		Dir:             a.cfg.StateDir,
		RaftNode:        a.core.Node,
		Host:            a.core.Host,
		Authenticator:   a.core.Authenticator,
		Hasher:          hasher,
		Logger:          a.log,
		NodeStatus:      a.core.Node.Status,
		ReleaseHooks:    a.core.Release.Hooks(),
		WasMember:       a.storage.identity.DiskStateAtStartup == recovery.DiskHasCircle,
		FallbackMembers: a.identityRecord.Get().Members(),
		Now:             a.core.Node.AgreedTime,
		OnPasswordReset: func(user ident.AccountID, helper string, err error) {
			a.core.Audit.RecordCommand(err, user, audit.PasswordReset, helper)
		},
		GiftDefaults: a.giftDefaults,
		Storage:      a.core.Node,
	})
	if err != nil {
		return err
	}
	a.core.DiskLock = newDiskLock(a.cfg, a.core, a.storage.dataDir)
	a.core.Vault, err = vault.New(vault.Config{BoxKey: a.core.Key, RaftNode: a.core.Node, Logger: a.log})
	return err
}

func (a *Appliance) openGateway() (err error) {
	a.core.Traffic = trafficcap.Open(trafficcap.Config{
		Meter:    a.core.Host.Meter(),
		Settings: a.core.Circle,
		File:     filepath.Join(a.core.DataDir, statedir.TrafficCountFile),
		Now:      a.localTime,
		Logger:   a.log,
	})
	a.core.Gateway, err = gateway.Open(gateway.Config{
		Key:                  a.core.Key,
		Box:                  a.core.BoxID,
		Dir:                  a.core.DataDir,
		HTTPAddr:             a.cfg.HTTPAddr,
		HTTPSAddr:            a.cfg.HTTPSAddr,
		HTTPSOptional:        a.cfg.IsHTTPSOptional,
		CertCheckInterval:    a.cfg.CertCheckInterval,
		Node:                 a.core.Node,
		Host:                 a.core.Host,
		Circle:               a.core.Circle,
		Vault:                a.core.Vault,
		IsDeclaredLost:       func() bool { return a.core.Rejoin.OwnRemoval() != nil },
		MapsPorts:            a.cfg.EnableMDNSAndPortMapping,
		Logger:               a.log,
		UploadBytesPerSecond: func() int64 { return a.uploadBandwidthLimit(time.Time{}) },
		OnRelaysChanged:      a.core.Peers().ApplyRelays,
		IsBehindProxy:        a.cfg.IsBehindProxy,
		TrafficCappedUntil:   a.core.Traffic.ExhaustedUntil,
	})
	return err
}

// openCircleServices opens the components that maintain and monitor the circle.
func (a *Appliance) openCircleServices() (err error) {
	c := a.core
	a.openFirstBoot(firstboot.Config{
		CircleOperations: c.Circle,
		Survivor:         c.Circle,
		OwnRosterEntry:   c.OwnRosterEntry,
		CircleChanged:    c.Node.CircleChanged,
		NetworkProblem:   a.networkProblem,
	}, a.hasOwnKeeper)
	if c.Release.Updater != nil {
		a.firstBoot.ImportUpdateKeys(c.Release.Updater.AddKeys)
	}
	c.FirstBoot = a.firstBoot
	c.Wifi = a.wifiController
	if err := c.Peers().ApplyDirectories(); err != nil {
		return err
	}
	c.Rejoin = rejoin.New(rejoin.Config{
		BoxKey:               c.Key,
		Dir:                  c.DataDir,
		Host:                 c.Host,
		RaftNode:             c.Node,
		SetPendingRoster:     c.Circle.SetPendingRoster,
		ProposeAdmission:     c.Circle.AdmitBox,
		SupportedFormatLevel: c.Release.GuaranteedFormatLevel,
		Logger:               a.log,
	})
	c.RestoreDetector = openRestoreDetector(c)
	a.rosterSyncer = staleroster.New(staleroster.Config{
		Host:             c.Host,
		RaftNode:         c.Node,
		SetPendingRoster: c.Circle.SetPendingRoster,
		Logger:           a.log,
	})
	c.Status, err = a.newMonitor()
	if err != nil {
		return err
	}
	c.Alerts = newAlerter(c, &a.features)
	c.Audit = audit.Open(audit.Config{
		Box:      c.BoxID,
		RaftNode: c.Node,
		Vault:    c.Vault,
		FilePath: filepath.Join(c.DataDir, statedir.AuditOutboxFile),
		SendMail: c.Alerts.SendNotice,
		Now:      c.AgreedLocalTime,
		Logger:   a.log,
	})
	c.Release.AttachComponents(release.BoxComponents{
		RaftNode:       c.Node,
		P2PHost:        c.Host,
		Circle:         c.Circle,
		Rejoiner:       c.Rejoin,
		StatusMonitor:  c.Status,
		CheckServing:   a.checkWebUIServing,
		HasUnsavedData: a.features.hasUnsavedData,
		Identity: func() release.Identity {
			b := a.BoxInfo()
			return release.Identity{ID: b.ID, BoxName: b.Name, HouseName: b.HouseName, IsClaimed: b.IsClaimed, IsDegraded: !b.DegradedReason.IsZero()}
		},
	})
	return c.Release.CheckAtStartup()
}

// hasOwnKeeper reports whether a user has ever claimed this box. A gift that has joined its circle
// is only in its giver's care until the recipient claims it with the printed code.
func (a *Appliance) hasOwnKeeper() bool {
	return a.core.Circle.WasEverClaimed() && !(a.core.Circle.IsUnclaimedGift() && a.firstBoot.HasClaimCode())
}

// networkProblem returns the local problem that stops this box from reaching any peer, if any.
func (a *Appliance) networkProblem() firstboot.NetworkProblem {
	return wifisetup.Diagnose(a.wifiController, a.cfg.MachineFS, isOffline(a.core), a.cfg.OverrideP2PConfig != nil)
}

// isOffline reports whether the internet is known to be unreachable. Silent directories do not
// prove that, because some networks block them, so a name lookup must fail too. Only a box that
// boots from a card makes that lookup, of the time server that it uses anyway.
func isOffline(c *core.Core) bool {
	_, hasCard := c.Config.UpdateConfig.SDCardInstallTarget()
	if !hasCard || c.Config.OverrideP2PConfig != nil || !status.AreDirectoriesUnusable(c.Host.DirectoryStatuses()) {
		return false
	}
	_, err := clocksync.LookUpTimeServers(context.Background())
	return err != nil
}

// openRestoreDetector opens the component that detects whether this box's data was restored from a
// backup. A keeper can also report a restore by putting a flag file on the SD card. That file is
// read here, so that the restore is known before any sync client gets a response.
func openRestoreDetector(c *core.Core) *restore.Detector {
	if c.Config.BootDir != "" {
		reported, err := bootconfig.ConsumeRestoredFlagFile(bootconfig.DirVolume(c.Config.BootDir))
		if reported {
			err = errors.Join(err, restore.MarkRestoredOffline(c.Config.StateDir))
		}
		if reported && err != nil {
			c.Log.Warn("cannot process the restore marker on the card", "err", err)
		}
	}
	return restore.Open(restore.Config{Box: c.BoxID, StateDir: c.Config.StateDir, RaftNode: c.Node, Logger: c.Log})
}
