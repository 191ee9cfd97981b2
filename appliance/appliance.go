// Package appliance assembles a box from its parts and runs them as one: the raft
// log, the chunks, the links to the other boxes, the node, and the doors by which
// people come in.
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

// DefaultP2PPort is the port that boxes use among themselves.
const DefaultP2PPort = 4717

// Config says how a box runs. Dir is needed; zero values mean the defaults.
type Config struct {
	Dir       string // state directory: everything the box keeps is below it
	HTTPAddr  string // where the pages are, "host:port"; "" = nowhere
	HTTPSAddr string // where visitors from the internet come in, "host:port"; "" = nowhere
	// HTTPSOptional: the box goes on when that cannot be opened.
	HTTPSOptional bool
	P2PPort       int          // TCP and UDP port for the other boxes; 0 = any free one
	P2PListenIP   netip.Addr   // the one address for the other boxes; zero = all of the machine
	BootDir       string       // the mounted FAT partition of the card that the box started from; "" = none
	EnableLAN     bool         // find members, and answer for names, on the local network; ask the router for a port
	Logger        *slog.Logger // nil = none

	RentedRelays []addrbook.RentedRelay // relays that belong to no circle, through which this one may be reached

	PromoteAfter       time.Duration // see raftnode.Config
	EvictionNoticeHour time.Duration // the same

	RetryDelay time.Duration // the first pause of a box that is stuck; it grows to six times that. 0 = 5 seconds

	CertCheckInterval time.Duration // how often certificates are looked at; 0 = 10 minutes

	AlertHour time.Duration // see alarm.Config

	Wifi         *WifiConfig    // nil = somebody else looks after the radio, or there is none
	Panel        Panel          // screen and light; they are the caller's to close
	Update       *update.Config // where the box has its releases; nil: it takes none
	Clock        *Clock         // of a machine that keeps no time while it is off; nil: it does
	CanaryPeriod time.Duration  // how long a release does well at a friend's before it is taken; 0 = update.DefaultCanaryPeriod

	UpdatePollInterval time.Duration // between two looks at what friends have; 0 = ten minutes

	InheritanceDelay time.Duration    // the running time of an inheritance; 0 = 30 days
	PasswordHashCost account.HashCost // of new passwords; zero = what a small board can bear

	// What a machine gives, for tests that give it themselves.
	MachineFS         fs.FS                                               // /sys and /proc, rooted at /; nil = the machine's
	FreeSpace         func() (int64, error)                               // the bytes that are free for chunks; nil = those on the disk of Dir
	OverrideP2PConfig func(p2p.Config) p2p.Config                         // puts the links on another internet; nil = the machine's
	ListenSocket      func(dir string) (net.Listener, error)              // opens the local door; nil = api.Listen
	ListenHTTP        func(network, address string) (net.Listener, error) // opens that of the pages; nil = net.Listen
	SendMail          alert.SendFunc                                      // nil = mail.Send
}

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
	cfg                 Config
	log                 *slog.Logger
	id                  ident.BoxID // that of key, unless the box is keyless
	key                 ident.Key
	unlockStateDir      func()
	raftLog             *raftlog.Log
	chunks              *chunk.Store
	host                *p2p.Host
	peers               *transport.P2PNetwork
	node                *raftnode.Node
	accounts            *account.Authenticator
	revocations         *revocation.Store
	circle              *circle.Circle
	handover            *handover.Manager // nil at a keyless box
	rejoiner            *rejoin.Manager
	staleRosterNotifier *staleroster.Syncer
	restoreDetector     *restore.Detector
	mergeCoordinator    *circlemerge.Coordinator
	splitManager        *circlesplit.Manager
	statusMonitor       *status.Monitor
	alerter             *alert.Notifier
	importJobs          *jobs.Manager      // nil without http
	shareLinks          *sharelink.Manager // likewise
	drills              *drill.Runner
	firstBoot           *firstboot.Setup    // what the card asks for
	wifiControl         *wifiController     // nil when somebody else looks after the radio
	socketListener      net.Listener        // of programs on this machine
	httpListener        net.Listener        // of people; nil = none
	webServer           *web.Server         // nil without http
	siteGate            *access.Gate        // likewise
	nextcloudHandler    *nextcloud.Frontend // nil without http
	shared              sharedServices      // by the pages and the apps
	languagePrefs       *langpref.Store     // in which language people are spoken to
	public              publicAccess        // the circle's name in the world
	updater             *update.Updater     // nil where it takes no releases
	hasPublicName       atomic.Bool         // remote access is set up, so the router may forward the web ports
	lastKnownOnTrial    atomic.Bool         // see onTrialSystem
	dataDisks           *dataDiskManager    // nil without a card

	claimCode  string // for a fresh box, a gift, and a forgotten password
	hasDisplay bool   // its screen has a display, as far as is known

	dataFoundAtStart recovery.DiskState // of a circle, at the start
	keyFiles         keyfile.FilePair   // as they were found
	keyRepaired      bool
	keyless          bool                            // it does nothing but show its files
	identity         atomic.Pointer[identityRecord]  // never nil
	fallbackReason   atomic.Pointer[degraded.Reason] // of a stand-in, which has no storage, links or circle; else nil

	memoryBudget *budget.Budget // of all requests

	releaseTooOld bool // for its circle: it does nothing but take an update

	repairedStateFiles []string // files that had gone bad, and were put right at the start

	resetSignal chan struct{} // capacity 1: the box is to begin anew

	hostStarted      bool            // the host runs
	baseServices     *errgroup.Group // what the node stands on
	stopBaseServices context.CancelFunc
}

// Open opens everything that is on the box's disk, and its ports. The box is
// reachable, and answers, once Run is called.
func Open(cfg Config) (*Appliance, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return openAppliance(cfg, func() {})
}

func newAppliance(cfg Config) *Appliance {
	a := &Appliance{cfg: cfg, log: cfg.Logger, unlockStateDir: func() {}, stopBaseServices: func() {}, resetSignal: make(chan struct{}, 1), memoryBudget: budget.New()}
	a.identity.Store(&identityRecord{})
	return a
}

// openAppliance is Open; demoteOldReplica is called when nothing is left to open but the port of the pages.
func openAppliance(cfg Config, releasePort func()) (_ *Appliance, err error) {
	a := newAppliance(cfg)
	defer func() {
		if p := recover(); p != nil { // by what is on the disk, perhaps, and then at every start
			a.log.Error("start panics", "stack", string(debug.Stack()))
			err = fmt.Errorf("panic: %v", p)
		}
		if err != nil {
			a.close()
		}
	}()
	for _, step := range []func() error{a.openStateDir, a.openStorage, a.openIdentity, a.openNetworkAndNode, a.openUpdater, a.openCircleServices, a.openPublicAccess, a.openMergeCoordinator, a.checkLevelAtStartup, a.openFrontends} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	releasePort()
	if isArchivePending(cfg.Dir) { // at the stand-in, meanwhile
		return nil, raftnode.ErrRestartRequired
	}
	if err := a.openHTTPListener(); err != nil {
		return nil, err
	}
	return a, nil
}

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
	return finishPendingArchive(a.cfg.Dir, a.log)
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

// openRaftLog opens the log; a damaged one is kept aside, and the node comes back
// without it under new numbers.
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

// salvageRaftLog reads what can be read of the log that was set aside last.
func (a *Appliance) salvageRaftLog() (raftlog.EntriesByShard, error) {
	quarantined, err := fs.Glob(os.DirFS(a.cfg.Dir), statedir.RaftLogDir+statedir.SuffixQuarantined+"*")
	if err != nil || len(quarantined) == 0 {
		return nil, err
	}
	return raftlog.Salvage(raftlog.Config{Dir: filepath.Join(a.cfg.Dir, slices.Max(quarantined)), Logger: a.log})
}

// keeperReserveDivisor: the last tenth of the disk is for the keeper's own files.
const keeperReserveDivisor = 10

// freeSpaceFunc says how much is free on the disk of a directory.
func freeSpaceFunc(dir string) func() (int64, error) {
	return func() (int64, error) { return vfs.FreeSpace(dir) }
}

// openNetworkAndNode opens the host and the node, and starts what the node stands on.
func (a *Appliance) openNetworkAndNode() (err error) {
	hostConfig := p2p.Config{
		Key: a.key, Port: a.cfg.P2PPort, ListenIP: a.cfg.P2PListenIP, Dir: a.cfg.Dir,
		MDNS: a.cfg.EnableLAN, PortMap: a.cfg.EnableLAN, ExtraTCPPorts: a.webPortsToForward(), WantsExtraTCPPorts: a.hasPublicName.Load, Logger: a.log,
		DHTFallback: a.cfg.EnableLAN && isPublicDHTEnabled(a.cfg.Dir),
	}
	if a.keyless {
		hostConfig = p2p.Config{Key: a.key, Port: a.cfg.P2PPort, ListenIP: a.cfg.P2PListenIP, Logger: a.log}
	}
	if a.cfg.OverrideP2PConfig != nil {
		hostConfig = a.cfg.OverrideP2PConfig(hostConfig)
	}
	if a.host, err = p2p.New(hostConfig); err != nil {
		return permanentError{err}
	}
	if a.peers, err = transport.New(transport.Config{Host: a.host, Logger: a.log}); err != nil {
		return err
	}
	var ctx context.Context
	ctx, a.stopBaseServices = context.WithCancel(context.Background())
	a.baseServices = &errgroup.Group{}
	a.baseServices.Go(func() error { return a.raftLog.Run(ctx) })
	a.node, err = raftnode.Open(raftnode.Config{
		Box: a.id, Dir: a.cfg.Dir, RaftLog: a.raftLog, Chunks: a.chunks, Net: a.peers,
		Logger: a.log, SecondVoterDelay: a.cfg.PromoteAfter, FallbackPeers: a.knownBoxes(), SalvageLog: a.salvageRaftLog, CircleRemains: a.dataFoundAtStart,
		KeeperReserveDivisor: keeperReserveDivisor, NoticeHourLength: a.cfg.EvictionNoticeHour,
	})
	if err != nil {
		return err
	}
	a.peers.SetUploadLimit(a.uploadLimit)
	a.hostStarted = true
	a.baseServices.Go(func() error { return a.host.Run(ctx) })
	a.baseServices.Go(func() error { return a.peers.Run(ctx) })
	return nil
}

// uploadLimit is what the keeper of this box gives of its uplink now, in bytes per
// second; zero is all of it.
func (a *Appliance) uploadLimit(time.Time) (limit int64) {
	_ = a.node.ViewCircleState(func(v circlestate.View) error { // without a circle there is no limit
		limit = v.BoxSettings(a.id).UploadLimitAt(a.localTime())
		return nil
	})
	return limit
}

func (a *Appliance) openCircleServices() (err error) {
	hasher := account.NewHasher(a.cfg.PasswordHashCost)
	a.revocations = revocation.Open(revocation.Config{Box: a.id, Node: a.node, File: filepath.Join(a.cfg.Dir, statedir.RevokedSessionsFile), Logger: a.log})
	a.accounts, err = account.New(account.Config{
		Key: a.key, CircleState: a.node, Hasher: hasher, Revocations: a.revocations, KnownAddrsFile: filepath.Join(a.cfg.Dir, statedir.LoginAddressesFile),
		OnUserActivity: a.recordUserActivity, CircleTime: a.node.AgreedTime, Logger: a.log,
	})
	if err != nil {
		return err
	}
	a.circle, err = circle.New(circle.Config{
		Key: a.key, Dir: a.cfg.Dir, Node: a.node, Host: a.host,
		Accounts: a.accounts, Hasher: hasher, Logger: a.log, Status: a.node.Status, Program: a.releaseHooks(),
		WasMember: a.dataFoundAtStart == recovery.DiskHasCircle, FallbackMembers: a.identity.Load().members(), Now: a.node.AgreedTime,
	})
	if err != nil {
		return err
	}
	a.openHandover()
	a.openFirstBoot()
	if !a.keyless {
		a.applyRelays()
	}
	a.rejoiner = rejoin.New(rejoin.Config{Key: a.key, Dir: a.cfg.Dir, Host: a.host, Node: a.node, SetPendingRoster: a.circle.SetPendingRoster, Admit: a.circle.Admit, SupportedLevel: a.guaranteedFormatLevel, Logger: a.log})
	a.openRestoreDetector()
	a.staleRosterNotifier = staleroster.New(staleroster.Config{Host: a.host, Node: a.node, SetPendingRoster: a.circle.SetPendingRoster, Logger: a.log})
	a.statusMonitor, err = status.New(status.Config{
		Box: a.id, Node: a.node, LocalStatus: a.node.Status, FreeBytes: a.node.FreeBytesByBox, Quotas: a.node, LostFiles: a.node.BrokenFiles, Links: a.host.Links, Logger: a.log,
		DHTStatus: a.host.DHTFallbackStatus, Relays: a.host.ActiveRentedRelays,
		InternetReachable: a.host.HasPublicEntryPoint, Reachability: a.host.Reachability, PeerReachability: a.host.ReachabilityOf,
		Disk:               func() (status.DiskSpace, error) { return status.ReadDiskSpace(a.cfg.Dir) },
		Hardware:           func() status.Hardware { return status.ReadHardware(a.cfg.MachineFS, canonicalPath(a.cfg.Dir)) },
		Wifi:               a.wifiStatus,
		Now:                a.localTime,
		RejoinState:        a.rejoinStatus,
		Departure:          a.exclusionStatus,
		SecretsExposed:     a.secretsExposed,
		Tickets:            a.circle.Inviter().Tickets,
		PublicName:         a.publicNameStatus,
		Activity:           a.node.Activity,
		LANBoxes:           func() []ident.BoxID { return lanPeersOnOtherMachines(a.host.Links(), lan.CurrentInterfaces()) },
		CardProblems:       a.cardProblems,
		RepairedStateFiles: a.repairedStateFiles,
		HistoryFile:        filepath.Join(a.cfg.Dir, statedir.LastInSyncFile),
	})
	if err != nil {
		return err
	}
	a.splitManager = a.newSplitManager()
	a.drills = drill.New(drill.Config{
		Box: a.id, Dir: a.cfg.Dir, Network: a.host, Node: a.node, Accounts: a.accounts,
		OpenSpace: a.spaceProvider().Space, Status: a.statusMonitor, Now: a.node.AgreedTime, Logger: a.log,
	})
	return nil
}

// openRestoreDetector also takes a keeper's word from the card, before any sync client is answered.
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
	a.restoreDetector = restore.Open(restore.Config{Box: a.id, StateDir: a.cfg.Dir, Node: a.node, Logger: a.log})
}

// openFirstBoot takes over what the card says.
func (a *Appliance) openFirstBoot() {
	cfg := firstboot.Config{
		SeedStore: seed.FileStore(filepath.Join(a.cfg.Dir, statedir.SeedConfigFile)), Circle: a.circle,
		SelfBox: a.ownRosterEntry, CircleChanged: a.circleChanged, BootFaults: a.bootFaults(), NetworkProblem: a.networkProblem, Logger: a.log,
	}
	if a.cfg.BootDir != "" {
		cfg.Card = seed.DirVolume(a.cfg.BootDir)
	}
	a.firstBoot = firstboot.Open(cfg)
	if a.cfg.Wifi != nil {
		a.wifiControl = &wifiController{Appliance: a, startTime: time.Now()}
	}
}

// circleChanged is closed at the next change of the circle; a stand-in has none.
func (a *Appliance) circleChanged() <-chan struct{} {
	if a.node == nil {
		return nil
	}
	return a.node.CircleChanged()
}

// currentRoster is who belongs to the circle, nil where that is not known.
func (a *Appliance) currentRoster() *roster.State {
	if a.circle == nil {
		return nil
	}
	return a.circle.Roster()
}

// bootFaults is what the start of the system found wrong, a sentence each.
func (a *Appliance) bootFaults() []layout.Fault {
	found, err := layout.ReadFaults(a.cfg.MachineFS)
	if err != nil {
		a.log.Warn("what the start found is not known", "err", err)
	}
	return found
}

// cardProblems are what is wrong with the card, for the report.
func (a *Appliance) cardProblems() (all []status.Translatable) {
	for _, p := range a.firstBoot.State().Problems {
		all = append(all, p)
	}
	return all
}

// canonicalPath is a path as the kernel's list of mounts has it, as well as can be told.
func canonicalPath(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	return dir
}

// localTime is the time, on the clock of the place that the card names. It is for dates: a time in
// a zone has no monotonic reading, so its differences jump when the clock is set.
func (a *Appliance) localTime() time.Time {
	if zone, err := time.LoadLocation(a.firstBoot.Seed().TimeZone); err == nil && a.firstBoot.Seed().TimeZone != "" {
		return time.Now().In(zone)
	}
	return time.Now()
}

// ownRosterEntry is this box in the roster, zero while it is in no circle.
func (a *Appliance) ownRosterEntry() roster.Box {
	me, _ := a.circle.Roster().Box(a.id)
	return me
}

// Run runs the box until ctx ends: then the doors close, leadership moves to other
// houses, and everything is put down safely. It returns the reason when it ends by itself.
func (a *Appliance) Run(ctx context.Context) error {
	defer a.close()
	if a.releaseTooOld {
		return a.runUpdateOnly(ctx)
	}
	if a.keyless {
		return a.runKeyless(ctx)
	}
	group, ctx := errgroup.WithContext(ctx)
	nodeCtx, stopNode := context.WithCancel(context.WithoutCancel(ctx)) // what is under way at the doors needs the node
	group.Go(func() error { return wrapServiceError("node", a.node.Run(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("members", a.circle.FollowMembers(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("retirement", a.circle.ResumeRetire(ctx)) })
	group.Go(func() error { return wrapServiceError("card", a.runFirstBoot(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("card", a.handleCardResetRequest(ctx)) })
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
	group.Go(func() error { return wrapServiceError("reminder", a.staleRosterNotifier.Run(nodeCtx)) })
	group.Go(func() error { return wrapServiceError("marriage", a.mergeCoordinator.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("diary", a.statusMonitor.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("alarm", a.alerter.Run(ctx)) })
	group.Go(func() error { return wrapServiceError("photos", a.shared.photos.Run(ctx)) })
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

func wrapServiceError(name string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// close puts down what Open took up, in the opposite order.
func (a *Appliance) close() {
	for _, l := range []net.Listener{a.socketListener, a.httpListener, a.public.httpsListener} {
		if l != nil {
			l.Close() // closed already after serving
		}
	}
	a.stopBaseServices()
	if a.host != nil && !a.hostStarted {
		a.host.Close() // its ports must be free again; it never ran
	}
	if a.baseServices != nil {
		if err := a.baseServices.Wait(); err != nil {
			a.log.Error("box ends", "err", err)
		}
	}
	if a.node != nil {
		a.node.Close()
	}
	if a.baseServices == nil && a.raftLog != nil {
		a.raftLog.Close() // it never ran, and has nothing to put down
	}
	if a.chunks != nil {
		if err := a.chunks.Close(); err != nil {
			a.log.Warn("close chunks", "err", err)
		}
	}
	a.unlockStateDir()
}

// Addr returns the address of the pages, empty when there are none.
func (a *Appliance) Addr() string {
	if a.httpListener == nil {
		return ""
	}
	return a.httpListener.Addr().String()
}

// rejoinStatus tells the status who is not at home.
func (a *Appliance) rejoinStatus() (removed *status.Expulsion, rejoining []status.RejoinRequest, diverged *status.SplitBrain) {
	if o := a.rejoiner.Removal(); o != nil {
		removed = &status.Expulsion{Since: o.Since, Box: o.Box, House: o.House, TooOld: o.TooOld}
	}
	for _, r := range a.rejoiner.PendingRequests() {
		rejoining = append(rejoining, status.RejoinRequest{Box: r.Name, House: r.House, Since: r.Since, TooOld: r.TooOld})
	}
	if p := a.rejoiner.Fork(); p != nil {
		diverged = &status.SplitBrain{Since: p.Since, ThisSide: p.LocalHouses, OtherSide: p.RemoteHouses, ChosenHouse: p.ChosenHouse}
	}
	return removed, rejoining, diverged
}
