// Package appliance assembles the components of a box and runs them together: the Raft log, the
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
package appliance

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/langpref"
	"redhen/appliance/account/revocation"
	"redhen/appliance/circle"
	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/circle/circlesplit"
	"redhen/appliance/circle/drill"
	"redhen/appliance/circle/handover"
	"redhen/appliance/circle/rejoin"
	"redhen/appliance/circle/staleroster"
	"redhen/appliance/feature/importer/jobs"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/nextcloud"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/appliance/frontend/web"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/degraded"
	"redhen/appliance/health/status"
	"redhen/appliance/system/firstboot"
	"redhen/appliance/system/restore"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/provision/ident"
	"redhen/provision/ident/keyfile"
	"redhen/provision/p2p"
	"redhen/provision/p2p/addrbook"
	"redhen/provision/p2p/lan"
	"redhen/provision/roster"
	"redhen/provision/seed"
	"redhen/provision/statedir"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/replica/recovery"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/raftlog"
	"redhen/raftnode/storage/vfs"
)

// DefaultP2PPort is the default port for traffic between boxes.
const DefaultP2PPort = 4717

// Config configures a box. Dir is required. The zero value of any other field selects its default.
type Config struct {
	Dir       string // state directory; the box stores all its data below it
	HTTPAddr  string // "host:port" of the web UI; "" disables it
	HTTPSAddr string // "host:port" for visitors from the internet; "" disables it
	// HTTPSOptional lets the box start even if it cannot listen on HTTPSAddr.
	HTTPSOptional bool
	P2PPort       int          // TCP and UDP port for other boxes; 0 means any free port
	P2PListenIP   netip.Addr   // the only IP address to listen on for other boxes; zero means all
	BootDir       string       // mount point of the boot SD card's FAT partition; "" if there is none
	EnableLAN     bool         // use mDNS for peers and names, and ask the router to forward a port
	Logger        *slog.Logger // nil disables logging

	RentedRelays []addrbook.RentedRelay // relays outside any circle through which this circle can be reached

	PromoteAfter       time.Duration // passed to the Raft node; see [raftnode.Config]
	EvictionNoticeHour time.Duration // passed to the Raft node; see [raftnode.Config]

	RetryDelay time.Duration // initial retry delay of a degraded box, growing to six times that; 0 means 5s

	CertCheckInterval time.Duration // time between certificate checks; 0 means 10 minutes

	AlertHour time.Duration // passed to the alerter; see [alert.Config]

	Wifi               *WifiConfig    // nil if the machine has no Wi-Fi or other software manages it
	Panel              Panel          // screen and status light; the caller must close them
	Update             *update.Config // where the box installs releases; nil disables updates
	Clock              *Clock         // for a machine without a real-time clock; nil otherwise
	UpdateCanaryPeriod time.Duration  // how long a release must run well on a peer first; 0 means [update.DefaultCanaryPeriod]

	UpdatePollInterval time.Duration // time between checks of the peers' releases; 0 means 10 minutes

	InheritanceDelay time.Duration    // running time before an heir inherits a box; 0 means 30 days
	PasswordHashCost account.HashCost // hash cost of new passwords; zero suits a small board

	// The following fields let tests replace what the machine normally provides.
	MachineFS         fs.FS                                               // /sys and /proc, rooted at /; nil means the real file system
	FreeSpace         func() (int64, error)                               // bytes available for chunks; nil measures the disk of Dir
	OverrideP2PConfig func(p2p.Config) p2p.Config                         // moves peer traffic to another network; nil means the real one
	ListenSocket      func(dir string) (net.Listener, error)              // opens the local API socket; nil means [api.Listen]
	ListenHTTP        func(network, address string) (net.Listener, error) // opens the listener of the web UI; nil means net.Listen
	SendMail          alert.SendFunc                                      // nil means [mail.Send]
}

// validate checks the required fields and fills in the defaults.
func (c *Config) validate() error {
	if c.Dir == "" {
		return errors.New("a box needs a state directory")
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.FreeSpace == nil {
		c.FreeSpace = freeSpaceFunc(c.Dir)
	}
	if c.MachineFS == nil {
		c.MachineFS = os.DirFS("/")
	}
	if c.RetryDelay == 0 {
		c.RetryDelay = 5 * time.Second
	}
	if c.ListenHTTP == nil {
		c.ListenHTTP = net.Listen
	}
	if c.ListenSocket == nil {
		c.ListenSocket = api.Listen
	}
	return nil
}

// Appliance is the running software of a box.
type Appliance struct {
	cfg               Config
	log               *slog.Logger
	id                ident.BoxID // derived from key, unless the box is keyless
	key               ident.Key
	unlockStateDir    func()
	raftLog           *raftlog.Log
	chunks            *chunk.Store
	host              *p2p.Host
	peerTransport     *transport.P2PNetwork
	node              *raftnode.Node
	accounts          *account.Authenticator
	revocations       *revocation.Store
	circle            *circle.Circle
	handover          *handover.Manager // nil on a keyless box
	rejoiner          *rejoin.Manager
	staleRosterSyncer *staleroster.Syncer
	restoreDetector   *restore.Detector
	mergeCoordinator  *circlemerge.Coordinator
	splitManager      *circlesplit.Manager
	statusMonitor     *status.Monitor
	alerter           *alert.Notifier
	importJobs        *jobs.Manager      // nil if HTTP is disabled
	shareLinks        *sharelink.Manager // nil if HTTP is disabled
	drills            *drill.Runner
	firstBoot         *firstboot.Setup    // applies the settings on the SD card
	wifiControl       *wifiController     // nil if the box does not manage Wi-Fi
	socketListener    net.Listener        // serves the local API to clients on this machine
	httpListener      net.Listener        // serves users; nil if HTTP is disabled
	webServer         *web.Server         // nil if HTTP is disabled
	siteGate          *access.Gate        // nil if HTTP is disabled
	nextcloudHandler  *nextcloud.Frontend // only served if HTTP is enabled
	frontendServices  sharedServices      // used by both the web UI and the Nextcloud frontend
	languagePrefs     *langpref.Store     // each user's preferred language
	publicAccess      publicAccess        // access from the internet under the circle's public name
	updater           *update.Updater     // nil if updates are disabled
	hasPublicName     atomic.Bool         // remote access is set up, so the router may forward the web ports
	wasReleaseOnTrial atomic.Bool         // last known trial state; see isReleaseOnTrial
	dataDisks         *dataDiskManager    // nil unless the box runs from an SD card

	claimCode  string // proves ownership of an unclaimed box or a gift, or after a forgotten password
	hasDisplay bool   // a display is known to be connected to the screen output

	dataFoundAtStart recovery.DiskState // what data of a circle was on the disk at startup
	keyFiles         keyfile.FilePair   // the key files as found at startup
	wasKeyRepaired   bool
	isKeyless        bool                            // the key is lost, so the box only serves its files for reading
	identity         atomic.Pointer[identityRecord]  // never nil
	fallbackReason   atomic.Pointer[degraded.Reason] // set only on a fallback server, which has no storage, peers or circle

	memoryBudget *budget.Budget // shared by all requests

	releaseTooOld bool // the release is too old for the circle, so the box only waits for an update

	repairedStateFiles []string // corrupt state files that were repaired at startup

	factoryResetSignal chan struct{} // tells Run that a factory reset was ordered; has capacity 1

	hostStarted          bool            // host.Run has been started
	nodeDependencyGroup  *errgroup.Group // runs the Raft log, host and transport, on which the node depends
	stopNodeDependencies context.CancelFunc
}

// Open opens the box's storage and its ports. The box is reachable and answers requests only once
// Run is called.
func Open(cfg Config) (*Appliance, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return openAppliance(cfg, func() {})
}

func newAppliance(cfg Config) *Appliance {
	a := &Appliance{cfg: cfg, log: cfg.Logger, unlockStateDir: func() {}, stopNodeDependencies: func() {}, factoryResetSignal: make(chan struct{}, 1), memoryBudget: budget.New()}
	a.identity.Store(&identityRecord{})
	return a
}

// openAppliance implements Open. It calls releasePort when only the HTTP listener remains to be
// opened, so that a fallback server can release that port.
func openAppliance(cfg Config, releasePort func()) (_ *Appliance, err error) {
	a := newAppliance(cfg)
	defer func() {
		if p := recover(); p != nil { // data on the disk may cause a panic, and then does so at every start
			a.log.Error("start panics", "stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", p)
		}
		if err != nil {
			a.close()
		}
	}()
	for _, step := range []func() error{a.openStateDir, a.openStorage, a.openIdentity, a.openNetworkAndNode, a.openUpdater, a.openCircleServices, a.openPublicAccess, a.openMergeCoordinator, a.checkFormatLevelAtStartup, a.openFrontends} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	releasePort()
	if isArchivingResetPending(cfg.Dir) { // the reset was requested through the fallback server in the meantime
		return nil, raftnode.ErrRestartRequired
	}
	if err := a.openHTTPListener(); err != nil {
		return nil, err
	}
	return a, nil
}

// openStateDir locks the state directory, repairs corrupt state files, and completes a pending
// reset.
func (a *Appliance) openStateDir() error {
	unlock, err := statedir.AcquireLock(a.cfg.Dir)
	if err != nil {
		return err
	}
	a.unlockStateDir = unlock
	a.repairStateFiles()
	if err := finishPendingReset(a.cfg.Dir, a.log); err != nil {
		return err
	}
	return finishPendingArchivingReset(a.cfg.Dir, a.log)
}

func (a *Appliance) openStorage() (err error) {
	a.raftLog, err = openRaftLog(filepath.Join(a.cfg.Dir, statedir.RaftLogDir), a.log)
	if err != nil {
		return err
	}
	a.chunks, err = chunk.Open(chunk.Config{
		Dir: filepath.Join(a.cfg.Dir, statedir.ChunksDir), Logger: a.log, FreeSpace: a.cfg.FreeSpace, MinFreeBytes: status.DiskReserveBytes,
	})
	return err
}

// openRaftLog opens the Raft log. If the log is corrupt, openRaftLog quarantines it and opens an
// empty one. The node then rejoins its shards under new replica IDs.
func openRaftLog(dir string, log *slog.Logger) (*raftlog.Log, error) {
	cfg := raftlog.Config{Dir: dir, Logger: log, FreeSpace: freeSpaceFunc(filepath.Dir(dir))}
	l, err := raftlog.Open(cfg)
	if !errors.Is(err, raftlog.ErrDamaged) {
		return l, err
	}
	quarantined := statedir.QuarantinePath(dir, time.Now())
	log.Error("raft log damaged", "err", err, "kept", quarantined)
	if err := os.Rename(dir, quarantined); err != nil {
		return nil, fmt.Errorf("set damaged raft log aside: %w", err)
	}
	return raftlog.Open(cfg)
}

// salvageRaftLog returns the readable entries of the most recently quarantined Raft log.
func (a *Appliance) salvageRaftLog() (raftlog.EntriesByShard, error) {
	quarantined, err := fs.Glob(os.DirFS(a.cfg.Dir), statedir.RaftLogDir+statedir.SuffixQuarantined+"*")
	if err != nil || len(quarantined) == 0 {
		return nil, err
	}
	return raftlog.Salvage(raftlog.Config{Dir: filepath.Join(a.cfg.Dir, slices.Max(quarantined)), Logger: a.log})
}

// keeperReserveDivisor reserves the last tenth of the disk for the keeper's own files.
const keeperReserveDivisor = 10

// freeSpaceFunc returns a function that reports the free bytes on the disk that contains dir.
func freeSpaceFunc(dir string) func() (int64, error) {
	return func() (int64, error) { return vfs.FreeSpace(dir) }
}

// openNetworkAndNode opens the p2p host and the Raft node. It starts the services on which the node
// depends: the Raft log, the host and the transport.
func (a *Appliance) openNetworkAndNode() (err error) {
	hostConfig := p2p.Config{
		Key: a.key, Port: a.cfg.P2PPort, ListenIP: a.cfg.P2PListenIP, AddrBookDir: a.cfg.Dir,
		MDNS: a.cfg.EnableLAN, EnablePortMapping: a.cfg.EnableLAN, ExtraTCPPorts: a.webPortsToForward(), WantsExtraTCPPorts: a.hasPublicName.Load, Logger: a.log,
		DHTFallback: a.cfg.EnableLAN && isPublicDHTEnabled(a.cfg.Dir),
	}
	if a.isKeyless {
		hostConfig = p2p.Config{Key: a.key, Port: a.cfg.P2PPort, ListenIP: a.cfg.P2PListenIP, Logger: a.log}
	}
	if a.cfg.OverrideP2PConfig != nil {
		hostConfig = a.cfg.OverrideP2PConfig(hostConfig)
	}
	if a.host, err = p2p.New(hostConfig); err != nil {
		return permanentError{err}
	}
	if a.peerTransport, err = transport.New(transport.Config{Host: a.host, Logger: a.log}); err != nil {
		return err
	}
	var ctx context.Context
	ctx, a.stopNodeDependencies = context.WithCancel(context.Background())
	a.nodeDependencyGroup = &errgroup.Group{}
	a.nodeDependencyGroup.Go(func() error { return a.raftLog.Run(ctx) })
	a.node, err = raftnode.Open(raftnode.Config{
		Box: a.id, Dir: a.cfg.Dir, RaftLog: a.raftLog, Chunks: a.chunks, Net: a.peerTransport,
		Logger: a.log, SecondVoterDelay: a.cfg.PromoteAfter, FallbackPeers: a.knownBoxes(), SalvageLog: a.salvageRaftLog, CircleTracesOnDisk: a.dataFoundAtStart,
		KeeperDiskReserveDivisor: keeperReserveDivisor, EvictionNoticeHourLength: a.cfg.EvictionNoticeHour,
	})
	if err != nil {
		return err
	}
	a.peerTransport.SetUploadLimit(a.uploadBandwidthLimit)
	a.hostStarted = true
	a.nodeDependencyGroup.Go(func() error { return a.host.Run(ctx) })
	a.nodeDependencyGroup.Go(func() error { return a.peerTransport.Run(ctx) })
	return nil
}

// uploadBandwidthLimit returns the upload bandwidth that the keeper of this box currently allows, in bytes
// per second. Zero means unlimited.
func (a *Appliance) uploadBandwidthLimit(time.Time) (limit int64) {
	_ = a.node.ViewCircleState(func(v circlestate.View) error { // a box without a circle has no limit
		limit = v.BoxSettings(a.id).UploadLimitAt(a.localTime())
		return nil
	})
	return limit
}

// openCircleServices opens the accounts and the components that administer and monitor the circle.
func (a *Appliance) openCircleServices() (err error) {
	hasher := account.NewHasher(a.cfg.PasswordHashCost)
	a.revocations = revocation.Open(revocation.Config{Box: a.id, RaftNode: a.node, File: filepath.Join(a.cfg.Dir, statedir.RevokedSessionsFile), Logger: a.log})
	a.accounts, err = account.New(account.Config{
		Key: a.key, CircleState: a.node, Hasher: hasher, Revocations: a.revocations, KnownLoginAddrsFile: filepath.Join(a.cfg.Dir, statedir.LoginAddressHashesFile),
		OnUserActivity: a.recordUserActivity, CircleTime: a.node.AgreedTime, Logger: a.log,
	})
	if err != nil {
		return err
	}
	a.circle, err = circle.New(circle.Config{
		Key: a.key, Dir: a.cfg.Dir, RaftNode: a.node, Host: a.host,
		Accounts: a.accounts, Hasher: hasher, Logger: a.log, NodeStatus: a.node.Status, ReleaseHooks: a.releaseHooks(),
		WasMember: a.dataFoundAtStart == recovery.DiskHasCircle, FallbackMembers: a.identity.Load().members(), Now: a.node.AgreedTime,
	})
	if err != nil {
		return err
	}
	a.openHandover()
	a.openFirstBoot()
	if !a.isKeyless {
		a.applyRelays()
	}
	a.rejoiner = rejoin.New(rejoin.Config{Key: a.key, Dir: a.cfg.Dir, Host: a.host, RaftNode: a.node, SetPendingRoster: a.circle.SetPendingRoster, Admit: a.circle.Admit, SupportedFormatLevel: a.guaranteedFormatLevel, Logger: a.log})
	a.openRestoreDetector()
	a.staleRosterSyncer = staleroster.New(staleroster.Config{Host: a.host, Node: a.node, SetPendingRoster: a.circle.SetPendingRoster, Logger: a.log})
	a.statusMonitor, err = status.New(status.Config{
		Box: a.id, RaftNode: a.node, LocalStatus: a.node.Status, FreeBytes: a.node.FreeBytesByBox, Quotas: a.node, LostFiles: a.node.BrokenFiles, PeerLinks: a.host.Links, Logger: a.log,
		DHTStatus: a.host.DHTFallbackStatus, Relays: a.host.ActiveRentedRelays,
		AnyBoxInternetReachable: a.host.HasPublicEntryPoint, Reachability: a.host.Reachability, PeerReachability: a.host.ReachabilityOf,
		Disk:                 func() (status.DiskSpace, error) { return status.ReadDiskSpace(a.cfg.Dir) },
		Hardware:             func() status.Hardware { return status.ReadHardware(a.cfg.MachineFS, canonicalPath(a.cfg.Dir)) },
		Wifi:                 a.wifiStatus,
		Now:                  a.localTime,
		RejoinState:          a.rejoinStatus,
		Departure:            a.exclusionStatus,
		SecretsExposed:       a.isSecretRotationDue,
		Tickets:              a.circle.Inviter().Tickets,
		PublicName:           a.publicNameStatus,
		NodeActivity:         a.node.Activity,
		LANBoxes:             func() []ident.BoxID { return lanPeersOnOtherMachines(a.host.Links(), lan.CurrentInterfaces()) },
		CardSettingsProblems: a.sdCardProblems,
		RepairedStateFiles:   a.repairedStateFiles,
		HistoryFile:          filepath.Join(a.cfg.Dir, statedir.HouseLastSyncTimesFile),
	})
	if err != nil {
		return err
	}
	a.splitManager = a.newSplitManager()
	a.drills = drill.New(drill.Config{
		Box: a.id, Dir: a.cfg.Dir, Network: a.host, RaftNode: a.node, Accounts: a.accounts,
		OpenSpace: a.spaceProvider().Space, StatusReporter: a.statusMonitor, Now: a.node.AgreedTime, Logger: a.log,
	})
	return nil
}

// openRestoreDetector opens the detector for restores from a backup. A keeper can report a restore
// with a flag file on the SD card. That file is read here, before any sync client gets a response.
func (a *Appliance) openRestoreDetector() {
	if a.cfg.BootDir != "" {
		reported, err := seed.ConsumeRestoredFlag(seed.DirVolume(a.cfg.BootDir))
		if reported {
			err = errors.Join(err, restore.MarkRestoredOffline(a.cfg.Dir))
		}
		if reported && err != nil {
			a.log.Warn("card says that the box was restored", "err", err)
		}
	}
	a.restoreDetector = restore.Open(restore.Config{Box: a.id, StateDir: a.cfg.Dir, RaftNode: a.node, Logger: a.log})
}

// openFirstBoot loads the settings from the SD card, and creates the Wi-Fi controller if the box
// manages Wi-Fi.
func (a *Appliance) openFirstBoot() {
	cfg := firstboot.Config{
		ImportedSettingsStore: seed.FileStore(filepath.Join(a.cfg.Dir, statedir.SeedConfigFile)), CircleOperations: a.circle,
		OwnRosterEntry: a.ownRosterEntry, CircleChanged: a.circleStateChanged, BootFaults: a.bootFaults(), NetworkProblem: a.networkProblem, Logger: a.log,
	}
	if a.cfg.BootDir != "" {
		cfg.BootPartition = seed.DirVolume(a.cfg.BootDir)
	}
	a.firstBoot = firstboot.Open(cfg)
	if a.cfg.Wifi != nil {
		a.wifiControl = &wifiController{Appliance: a, startTime: time.Now()}
	}
}

// circleStateChanged returns a channel that is closed at the next change of the circle state. It returns
// nil on a fallback server.
func (a *Appliance) circleStateChanged() <-chan struct{} {
	if a.node == nil {
		return nil
	}
	return a.node.CircleChanged()
}

// currentRoster returns the roster of the circle, or nil if the roster is not known.
func (a *Appliance) currentRoster() *roster.State {
	if a.circle == nil {
		return nil
	}
	return a.circle.Roster()
}

// bootFaults returns the faults that the system detected while booting.
func (a *Appliance) bootFaults() []layout.BootFault {
	found, err := layout.ReadFaults(a.cfg.MachineFS)
	if err != nil {
		a.log.Warn("what the start found is not known", "err", err)
	}
	return found
}

// sdCardProblems returns the problems with the SD card, for the status report.
func (a *Appliance) sdCardProblems() (all []status.Translatable) {
	for _, p := range a.firstBoot.State().CardProblems {
		all = append(all, p)
	}
	return all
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

// localTime returns the current time in the time zone that the SD card's settings name. Use it only
// for dates. A time that is converted to a zone has no monotonic reading, so differences between
// such times jump when the clock is set.
func (a *Appliance) localTime() time.Time {
	if zone, err := time.LoadLocation(a.firstBoot.ImportedSettings().TimeZone); err == nil && a.firstBoot.ImportedSettings().TimeZone != "" {
		return time.Now().In(zone)
	}
	return time.Now()
}

// ownRosterEntry returns the roster entry of this box, or the zero value if the box is in no
// circle.
func (a *Appliance) ownRosterEntry() roster.Box {
	me, _ := a.circle.Roster().Box(a.id)
	return me
}

// Run runs the box until ctx is done. It then closes the frontends, transfers leadership to other
// houses, and shuts everything down safely. If the box stops on its own, Run returns the reason.
func (a *Appliance) Run(ctx context.Context) error {
	defer a.close()
	if a.releaseTooOld {
		return a.runUpdateOnly(ctx)
	}
	if a.isKeyless {
		return a.runKeyless(ctx)
	}
	group, ctx := errgroup.WithContext(ctx)
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx)) // requests in progress still need the node
	group.Go(func() error { return wrapServiceError("node", a.node.Run(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("members", a.circle.SyncHostMembers(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("retirement", a.circle.ResumeRetire(ctx)) })
	group.Go(func() error { return wrapServiceError("card", a.runFirstBoot(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("card", a.handleSDCardResetRequest(ctx)) })
	group.Go(func() error { return wrapServiceError("name plate", a.maintainIdentityRecord(ctx)) })
	group.Go(func() error { return wrapServiceError("key", a.reportKeyRepair(ctx)) })
	group.Go(func() error { return wrapServiceError("wifi", a.runWifi(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("stick", a.importWifiFromUSB(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("panel", a.runPanel(ctx)) })
	group.Go(func() error { return wrapServiceError("log-outs", a.revocations.Run(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("keepers", a.handover.Run(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("home", a.rejoiner.Run(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("partings", a.splitManager.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("restores", a.restoreDetector.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("reminder", a.staleRosterSyncer.Run(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("marriage", a.mergeCoordinator.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("diary", a.statusMonitor.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("alarm", a.alerter.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("photos", a.frontendServices.photos.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("hang", a.reportPreviousHang(ctx)) })
	group.Go(func() error { return wrapServiceError("names", a.runMDNSResponder(ctx)) })
	group.Go(func() error { return wrapServiceError("update", a.runUpdater(ctx)) })
	group.Go(func() error { return wrapServiceError("level", a.watchFormatLevel(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("updates of friends", a.fetchUpdatesFromPeers(ctx)) })
	group.Go(func() error { return wrapServiceError("clock", a.runClockSync(ctx)) })
	group.Go(func() error { return wrapServiceError("tickets", a.circle.Inviter().Run(ctx)) })
	group.Go(func() error {
		defer stopNode()
		return wrapServiceError("doors", a.serveFrontends(ctx))
	})
	group.Go(func() error { return wrapServiceError("public name", a.runPublicAccess(ctx)) })
	group.Go(func() error { return wrapServiceError("old life", a.waitForReset(ctx)) })
	a.log.Info("box runs", "box", a.id, "port", a.host.Port())
	return group.Wait()
}

// wrapServiceError prefixes a non-nil error with the name of the service that returned it.
func wrapServiceError(name string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// close releases what Open acquired, in reverse order.
func (a *Appliance) close() {
	for _, l := range []net.Listener{a.socketListener, a.httpListener, a.publicAccess.httpsListener} {
		if l != nil {
			l.Close() // already closed if it was serving
		}
	}
	a.stopNodeDependencies()
	if a.host != nil && !a.hostStarted {
		a.host.Close() // the host never ran, but its ports must be released
	}
	if a.nodeDependencyGroup != nil {
		if err := a.nodeDependencyGroup.Wait(); err != nil {
			a.log.Error("box ends", "err", err)
		}
	}
	if a.node != nil {
		a.node.Close()
	}
	if a.nodeDependencyGroup == nil && a.raftLog != nil {
		a.raftLog.Close() // the log never ran, so it has nothing to flush
	}
	if a.chunks != nil {
		if err := a.chunks.Close(); err != nil {
			a.log.Warn("close chunks", "err", err)
		}
	}
	a.unlockStateDir()
}

// Addr returns the address of the web UI, or "" if HTTP is disabled.
func (a *Appliance) Addr() string {
	if a.httpListener == nil {
		return ""
	}
	return a.httpListener.Addr().String()
}

// rejoinStatus tells the status monitor whether this box was removed from the circle, which removed
// boxes want to rejoin, and whether the circle's history has diverged.
func (a *Appliance) rejoinStatus() (removed *status.Expulsion, rejoining []status.RejoinRequest, diverged *status.SplitBrain) {
	if o := a.rejoiner.Removal(); o != nil {
		removed = &status.Expulsion{Since: o.RemovedAt, Box: o.Box, House: o.House, NeedsUpdate: o.IsReleaseTooOld}
	}
	for _, r := range a.rejoiner.PendingRequests() {
		rejoining = append(rejoining, status.RejoinRequest{Box: r.Name, House: r.House, Since: r.Since, NeedsUpdate: r.IsReleaseTooOld})
	}
	if p := a.rejoiner.Fork(); p != nil {
		diverged = &status.SplitBrain{Since: p.Since, ThisSideHouses: p.ThisSideHouses, OtherSideHouses: p.OtherSideHouses, ChosenHouse: p.ChosenHouse}
	}
	return removed, rejoining, diverged
}
