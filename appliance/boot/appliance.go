// Package boot assembles the components of a box and runs them together: the Raft log, the
// chunk store, the connections to other boxes, the Raft node, and the HTTP frontends for users and
// their clients.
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
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/revocation"
	"redhen/appliance/circle"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/circle/staleroster"
	"redhen/appliance/feature/backups/backup"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/feature/handovers/handover"
	"redhen/appliance/feature/maintenance/drill"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/feature/splits/circlesplit"
	"redhen/appliance/files/rewind"
	"redhen/appliance/frontend/gateway"
	"redhen/appliance/health/facts"
	"redhen/appliance/health/monitor"
	"redhen/appliance/health/status"
	"redhen/appliance/public/trafficcap"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/disklock/datadir"
	"redhen/appliance/system/firstboot"
	"redhen/appliance/system/identity"
	"redhen/appliance/system/release"
	"redhen/appliance/system/reset"
	"redhen/appliance/system/restore"
	"redhen/appliance/system/selftest"
	"redhen/appliance/system/wifisetup"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/lan"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/raftlog"
	"redhen/raftnode/storage/vfs"
)

// Appliance is the running software of a box.
type Appliance struct {
	*machine
	storage

	runningSince  time.Time // when Run was called
	boxIdentity   *identity.Identity
	p2pHost       *p2p.Host
	peerTransport *transport.P2PNetwork
	raftNode      *raftnode.Node
	spaceProvider spaceprovider.Provider
	rewindService *rewind.Service

	authenticator      *account.Authenticator
	sessionRevocations *revocation.Store
	circle             *circle.Circle
	handoverManager    *handover.Manager // transfers the box to a new keeper; nil if the box has lost its key
	rejoinManager      *rejoin.Manager
	trafficTracker     *trafficcap.Tracker
	staleRosterSyncer  *staleroster.Syncer
	restoreDetector    *restore.Detector
	mergeCoordinator   *circlemerge.Coordinator
	splitManager       *circlesplit.Manager
	statusMonitor      *monitor.Monitor
	drillRunner        *drill.Runner
	releaseManager     *release.Manager
	backups            *backup.Service
	partners           *partner.Service
	diskLock           *disklock.Manager
	selfTester         *selftest.Tester
	gateway            *gateway.Gateway // access from the internet under the circle's public name

	frontends
}

// storage holds the state directory and what runs below the Raft node.
type storage struct {
	stateDisk          *stateDisk
	unlockStateDir     func()
	dataDir            *datadir.Dir
	dataPath           string   // the directory for every file that is encrypted on an encrypted box
	repairedStateFiles []string // corrupt state files that were repaired at startup
	raftLog            *raftlog.Log
	uploads            uploadManagers
	chunkStore         *chunk.Store

	isP2PHostStarted     bool            // host.Run has been started
	nodeDependencyGroup  *errgroup.Group // runs the Raft log, host and transport, on which the node depends
	stopNodeDependencies context.CancelFunc
}

// Open opens the box's storage and its ports. The box is reachable and answers requests only once
// Run is called.
func Open(cfg Config) (*Appliance, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	useClearKey(cfg)
	return openAppliance(cfg, func() {})
}

// openAppliance implements Open. It calls releasePort just before it opens the HTTP listener. Until
// then, the fallback server, which explains to users why the box is not running, can keep using the
// HTTP port.
func openAppliance(cfg Config, releasePort func()) (_ *Appliance, err error) {
	a := &Appliance{machine: newMachine(cfg), storage: storage{stateDisk: newStateDisk(cfg), unlockStateDir: func() {}, stopNodeDependencies: func() {}}}
	defer func() {
		if p := recover(); p != nil { // return a panic as an error, because one that is caused by data on the disk would crash the box at every start
			a.log.Error("panic during startup", "stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", p)
		}
		if err != nil {
			a.close()
		}
	}()
	for _, step := range []func() error{a.openStateDir, a.openStorage, a.openIdentity, a.openNetworkAndRaftNode, a.openCircle, a.openDiskLock, a.openGateway, a.openCircleServices, a.openFrontends} {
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
	return a, nil
}

// openStateDir locks the state directory, repairs corrupt state files, completes a pending reset,
// and locates the circle's data.
func (a *Appliance) openStateDir() error {
	unlock, err := statedir.AcquireLock(a.cfg.StateDir)
	if err != nil {
		return err
	}
	a.unlockStateDir = unlock
	a.repairStateFiles(a.cfg.StateDir)
	if err := reset.FinishPending(a.cfg.StateDir, a.log); err != nil {
		return err
	}
	if err := a.finishRestore(); err != nil {
		return err
	}
	return a.openDataDir()
}

func (a *Appliance) openStorage() (err error) {
	a.raftLog, err = openRaftLog(filepath.Join(a.dataPath, statedir.RaftLogDir), a.cfg.RaftLogSegmentBytes, a.log)
	if err != nil {
		return err
	}
	a.chunkStore, err = chunk.Open(chunk.Config{
		Dir: filepath.Join(a.dataPath, statedir.ChunksDir), FS: a.dataDir.ChunkFS(), Logger: a.log, FreeSpace: a.freeSpace, MinFreeBytes: facts.DiskReserveBytes,
	})
	return err
}

func (a *Appliance) openIdentity() (err error) {
	a.boxIdentity, err = identity.Open(a.cfg.StateDir, a.raftLog, a.chunkStore, &a.identityRecord, a.log)
	return err
}

// openRaftLog opens the Raft log in dir. If the log is corrupt, openRaftLog renames its directory
// to quarantine it and opens an empty log. The Raft node then rejoins its Raft groups under new
// replica IDs.
func openRaftLog(dir string, segmentBytes int64, log *slog.Logger) (*raftlog.Log, error) {
	cfg := raftlog.Config{Dir: dir, SegmentBytes: segmentBytes, Logger: log, FreeSpace: freeSpaceFunc(filepath.Dir(dir))}
	l, err := raftlog.Open(cfg)
	if !errors.Is(err, raftlog.ErrDamaged) {
		return l, err
	}
	quarantined := statedir.QuarantinePath(dir, time.Now())
	log.Error("raft log damaged", "err", err, "kept", quarantined)
	if err := os.Rename(dir, quarantined); err != nil {
		return nil, fmt.Errorf("quarantine corrupt raft log: %w", err)
	}
	return raftlog.Open(cfg)
}

// readQuarantinedRaftLog returns the entries that can still be read from the Raft log that was most
// recently set aside (quarantined) as corrupt. It returns nil if there is no such log.
func (a *Appliance) readQuarantinedRaftLog() (raftlog.EntriesByShard, error) {
	quarantined, err := fs.Glob(os.DirFS(a.dataPath), statedir.RaftLogDir+statedir.SuffixQuarantined+"*")
	if err != nil || len(quarantined) == 0 {
		return nil, err
	}
	return raftlog.Salvage(raftlog.Config{Dir: filepath.Join(a.dataPath, slices.Max(quarantined)), Logger: a.log})
}

// keeperReserveDivisor reserves the last tenth of the disk for the keeper's own files.
const keeperReserveDivisor = 10

// freeSpaceFunc returns a function that reports the free bytes on the disk that contains dir.
func freeSpaceFunc(dir string) func() (int64, error) {
	return func() (int64, error) { return vfs.FreeSpace(dir) }
}

// openNetworkAndRaftNode opens the p2p host and the Raft node. It starts the services on which the node
// depends: the Raft log, the host and the transport.
func (a *Appliance) openNetworkAndRaftNode() (err error) {
	hostConfig := a.cfg.hostConfig(a.boxIdentity.Key, a.boxIdentity.IsKeyless)
	hostConfig.Directories.DisableIPFS, hostConfig.Directories.DisableMainline = true, true // until the card has been read
	if a.p2pHost, err = p2p.New(hostConfig); err != nil {
		return permanentError{err}
	}
	if a.peerTransport, err = transport.New(transport.Config{Host: a.p2pHost, Logger: a.log}); err != nil {
		return err
	}
	var ctx context.Context
	ctx, a.stopNodeDependencies = context.WithCancel(context.Background())
	a.nodeDependencyGroup = &errgroup.Group{}
	a.nodeDependencyGroup.Go(func() error { return a.raftLog.Run(ctx) })
	a.uploads = openUploadManagers(a.dataPath)
	a.raftNode, err = raftnode.Open(raftnode.Config{
		Box: a.boxIdentity.ID, Dir: a.dataPath, RaftLog: a.raftLog, ChunkStore: a.chunkStore, Net: a.peerTransport,
		Logger: a.log, SecondVoterDelay: a.cfg.SecondVoterDelay, AbsenceHourLength: a.cfg.AbsenceHour, FallbackPeers: a.boxIdentity.LastKnownMemberIDs(), SalvageRaftLog: a.readQuarantinedRaftLog, CircleTracesOnDisk: a.boxIdentity.DiskStateAtStartup,
		KeeperDiskReserveDivisor: keeperReserveDivisor, EvictionNoticeHourLength: a.cfg.EvictionNoticeHour, VisitResumableUploads: a.uploads.visitChunks,
	})
	if err != nil {
		return err
	}
	a.spaceProvider = spaceprovider.New(a.raftNode, a.boxIdentity.ID, a.chunkStore)
	a.rewindService = a.spaceProvider.NewRewindService()
	a.peerTransport.SetUploadLimit(a.uploadBandwidthLimit)
	a.isP2PHostStarted = true
	a.nodeDependencyGroup.Go(func() error { return a.p2pHost.Run(ctx) })
	a.nodeDependencyGroup.Go(func() error { return a.peerTransport.Run(ctx) })
	return nil
}

// uploadBandwidthLimit returns the upload bandwidth that the keeper of this box currently allows, in bytes
// per second. Zero means unlimited.
func (a *Appliance) uploadBandwidthLimit(time.Time) (limit int64) {
	_ = a.raftNode.ViewCircleState(func(v circlestate.View) error { // a box without a circle has no limit
		limit = v.BoxSettings(a.boxIdentity.ID).UploadLimitAt(a.localTime())
		return nil
	})
	return limit
}

// openCircle opens the accounts and the component through which the circle is administered.
func (a *Appliance) openCircle() (err error) {
	a.releaseManager = release.New(release.Config{UpdaterConfig: a.cfg.UpdateConfig, Dir: a.cfg.StateDir, CanaryPeriod: a.cfg.UpdateCanaryPeriod, PollInterval: a.cfg.UpdatePollInterval, Logger: a.log})
	hasher := account.NewHasher(a.cfg.PasswordHashCost)
	a.sessionRevocations = revocation.Open(revocation.Config{Box: a.boxIdentity.ID, RaftNode: a.raftNode, FilePath: filepath.Join(a.dataPath, statedir.RevokedSessionsFile), Logger: a.log})
	a.authenticator, err = account.New(account.Config{
		BoxKey: a.boxIdentity.Key, CircleState: a.raftNode, PasswordHasher: hasher, SessionRevocations: a.sessionRevocations, KnownLoginAddrsFile: filepath.Join(a.dataPath, statedir.LoginAddressHashesFile),
		OnUserActivity: a.recordUserActivity, CircleTime: a.raftNode.AgreedTime, Logger: a.log,
	})
	if err != nil {
		return err
	}
	a.circle, err = circle.New(circle.Config{
		BoxKey: a.boxIdentity.Key, Dir: a.cfg.StateDir, RaftNode: a.raftNode, Host: a.p2pHost,
		Authenticator: a.authenticator, Hasher: hasher, Logger: a.log, NodeStatus: a.raftNode.Status, ReleaseHooks: a.releaseManager.Hooks(),
		WasMember: a.boxIdentity.DiskStateAtStartup == recovery.DiskHasCircle, FallbackMembers: a.identityRecord.Get().Members(), Now: a.raftNode.AgreedTime,
		OnPasswordReset: a.recordPasswordReset, GiftDefaults: a.giftDefaults, Storage: a.raftNode,
	})
	return err
}

func (a *Appliance) openGateway() (err error) {
	a.trafficTracker = trafficcap.Open(trafficcap.Config{Meter: a.p2pHost.Meter(), Settings: a.circle, File: filepath.Join(a.dataPath, statedir.TrafficCountFile), Now: a.localTime, Logger: a.log})
	a.gateway, err = gateway.Open(gateway.Config{
		Key: a.boxIdentity.Key, Box: a.boxIdentity.ID, Dir: a.dataPath, HTTPAddr: a.cfg.HTTPAddr, HTTPSAddr: a.cfg.HTTPSAddr, HTTPSOptional: a.cfg.IsHTTPSOptional, CertCheckInterval: a.cfg.CertCheckInterval,
		Node: a.raftNode, Host: a.p2pHost, Circle: a.circle, Sites: a.Sites().WithServices(), MapsPorts: a.cfg.EnableMDNSAndPortMapping, Logger: a.log,
		UploadBytesPerSecond: func() int64 { return a.uploadBandwidthLimit(time.Time{}) },
		OnRelaysChanged:      a.applyRelays,
		IsBehindProxy:        a.cfg.IsBehindProxy,
		TrafficCappedUntil:   a.trafficTracker.ExhaustedUntil,
	})
	return err
}

// openCircleServices opens the components that maintain and monitor the circle.
func (a *Appliance) openCircleServices() (err error) {
	a.openHandover()
	a.openFirstBoot(firstboot.Config{CircleOperations: a.circle, Survivor: a.circle, OwnRosterEntry: a.ownRosterEntry, CircleChanged: a.raftNode.CircleChanged, NetworkProblem: a.networkProblem}, a.hasOwnKeeper)
	if err := a.applyDirectories(); err != nil {
		return err
	}
	a.applyRelays()
	a.rejoinManager = rejoin.New(rejoin.Config{BoxKey: a.boxIdentity.Key, Dir: a.dataPath, Host: a.p2pHost, RaftNode: a.raftNode, SetPendingRoster: a.circle.SetPendingRoster, ProposeAdmission: a.circle.AdmitBox, SupportedFormatLevel: a.releaseManager.GuaranteedFormatLevel, Logger: a.log})
	a.openRestoreDetector()
	a.staleRosterSyncer = staleroster.New(staleroster.Config{Host: a.p2pHost, RaftNode: a.raftNode, SetPendingRoster: a.circle.SetPendingRoster, Logger: a.log})
	a.openBackups()
	a.openPartners()
	a.statusMonitor, err = monitor.New(monitor.Config{
		Box: a.boxIdentity.ID, RaftNode: a.raftNode, LocalStatus: a.raftNode.Status, FreeBytesByBox: a.raftNode.FreeBytesByBox, QuotaSource: a.raftNode, LostFiles: a.lostFiles, PeerLinks: a.p2pHost.LinkStatuses, Logger: a.log,
		DHTStatus: a.p2pHost.DHTFallbackStatus, RentedRelays: a.p2pHost.ActiveRentedRelays, Diagnose: a.p2pHost.Diagnose, PeerPort: a.p2pHost.Port,
		AnyBoxInternetReachable: a.p2pHost.HasPublicEntryPoint, Reachability: a.p2pHost.Reachability, PeerReachability: a.p2pHost.ReachabilityOf,
		FileAuthors:           a.raftNode.FileAuthors,
		DiskSpace:             a.diskSpace,
		RetainedBytes:         a.raftNode.RetainedBytesByOwner,
		Hardware:              a.readHardware,
		Wifi:                  a.wifiController.Status,
		Now:                   a.localTime,
		RemovalAndRejoinState: a.rejoinStatus,
		Departure:             a.exclusionStatus,
		SecretsExposed:        a.gateway.IsSecretRotationDue,
		IssuedTickets:         a.circle.Inviter().Tickets,
		PublicName:            a.gateway.PublicNameStatus,
		UnlockRequests:        a.unlockRequests,
		UnprotectedBoxes:      a.unprotectedBoxes,
		PartnerFaults:         a.partnerFaults,
		Backups:               func() ([]status.Backup, status.BackupCodeState) { return a.backups.Report(nil), a.backups.CodeState() },
		ServiceFaults:         func(ctx context.Context) (down, unsaved []string) { return a.serviceConsole().Faults(ctx) },
		WasLocked:             func(box ident.BoxID) bool { return a.diskLock.BoxStatus(box).IsProtected() },
		RelaysNearLimit:       a.gateway.RelaysNearLimit,
		NodeActivity:          a.raftNode.NextActivity,
		LANBoxes: func() []ident.BoxID {
			if a.cfg.IsBehindProxy {
				return nil // every peer may seem to connect from the local network
			}
			return lanPeersOnOtherMachines(a.p2pHost.LinkStatuses(), lan.CurrentInterfaces())
		},
		Release:              a.releaseStatus,
		CardSettingsProblems: a.sdCardProblems,
		RepairedStateFiles:   a.repairedStateFiles,
		HistoryFile:          filepath.Join(a.dataPath, statedir.HouseLastSyncTimesFile),
	})
	if err != nil {
		return err
	}
	a.splitManager = a.newSplitManager()
	a.drillRunner = drill.New(drill.Config{
		LocalBoxID: a.boxIdentity.ID, ReportDir: a.dataPath, Network: a.p2pHost, RaftNode: a.raftNode, Authenticator: a.authenticator,
		OpenSpace: a.spaceProvider.Space, StatusReporter: a.statusMonitor, Now: a.raftNode.AgreedTime, Logger: a.log,
	})
	a.openMergeCoordinator()
	a.openSelfTester()
	a.releaseManager.AttachComponents(release.BoxComponents{
		RaftNode: a.raftNode, P2PHost: a.p2pHost, Circle: a.circle, Rejoiner: a.rejoinManager, StatusMonitor: a.statusMonitor, CheckServing: a.checkWebUIServing,
		Identity: func() release.Identity {
			b := a.BoxInfo()
			return release.Identity{ID: b.ID, BoxName: b.Name, HouseName: b.HouseName, IsClaimed: b.IsClaimed, IsDegraded: !b.DegradedReason.IsZero()}
		},
	})
	return a.releaseManager.CheckAtStartup()
}

// networkProblem returns the local problem that stops this box from reaching any peer, if any.
func (a *Appliance) networkProblem() firstboot.NetworkProblem {
	return wifisetup.Diagnose(a.wifiController, a.cfg.MachineFS, a.isOffline(), a.cfg.OverrideP2PConfig != nil)
}

// canonicalPath returns dir as an absolute path without symbolic links, the form that the kernel's
// mount table uses. A step that fails is skipped.
func canonicalPath(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	return dir
}

// ownRosterEntry returns the roster entry of this box, or the zero value if the box is in no
// circle.
func (a *Appliance) ownRosterEntry() roster.Box {
	me, _ := a.circle.Roster().Box(a.boxIdentity.ID)
	return me
}

// close releases what Open acquired, in reverse order.
func (a *Appliance) close() {
	a.closeListeners()
	if a.gateway != nil {
		a.gateway.Close()
	}
	a.stopNodeDependencies()
	if a.p2pHost != nil && !a.isP2PHostStarted {
		a.p2pHost.Close() // the host never ran, but its ports must be released
	}
	if a.nodeDependencyGroup != nil {
		if err := a.nodeDependencyGroup.Wait(); err != nil {
			a.log.Error("box stopped with an error", "err", err)
		}
	}
	if a.raftNode != nil {
		a.raftNode.Close()
	}
	if a.nodeDependencyGroup == nil && a.raftLog != nil {
		a.raftLog.Close() // the log never ran, so it has nothing to flush
	}
	if a.chunkStore != nil {
		if err := a.chunkStore.Close(); err != nil {
			a.log.Warn("cannot close chunk store", "err", err)
		}
	}
	a.unlockStateDir()
}
