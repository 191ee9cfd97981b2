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

// DefaultP2P is the port that boxes use among themselves.
const DefaultP2P = 4717

// Config says how a box runs. Dir is needed; zero values mean the defaults.
type Config struct {
	Dir   string // state directory: everything the box keeps is below it
	HTTP  string // where the pages are, "host:port"; "" = nowhere
	HTTPS string // where visitors from the internet come in, "host:port"; "" = nowhere
	// HTTPSOptional: the box goes on when that cannot be opened.
	HTTPSOptional bool
	P2P           int          // TCP and UDP port for the other boxes; 0 = any free one
	Listen        netip.Addr   // the one address for the other boxes; zero = all of the machine
	Boot          string       // the mounted FAT partition of the card that the box started from; "" = none
	LAN           bool         // find members, and answer for names, on the local network; ask the router for a port
	Logger        *slog.Logger // nil = none

	Relays []addrbook.Rented // relays that belong to no circle, through which this one may be reached

	PromoteAfter time.Duration // see raftnode.Config
	NoticeHour   time.Duration // the same

	TryAgain time.Duration // the first pause of a box that is stuck; it grows to six times that. 0 = 5 seconds

	RenewLook time.Duration // how often certificates are looked at; 0 = 10 minutes

	AlarmHour time.Duration // see alarm.Config

	Wifi   *Wifi          // nil = somebody else looks after the radio, or there is none
	Panel  Panel          // screen and light; they are the caller's to close
	Update *update.Config // where the box has its releases; nil: it takes none
	Clock  *Clock         // of a machine that keeps no time while it is off; nil: it does
	Canary time.Duration  // how long a release does well at a friend's before it is taken; 0 = update.Canary

	LookForUpdates time.Duration // between two looks at what friends have; 0 = ten minutes

	HeirWaits time.Duration // the running time of an inheritance; 0 = 30 days
	Cost      account.Cost  // of new passwords; zero = what a small board can bear

	// What a machine gives, for tests that give it themselves.
	Machine  fs.FS                                               // /sys and /proc, rooted at /; nil = the machine's
	Room     func() (int64, error)                               // the bytes that are free for chunks; nil = those on the disk of Dir
	Underlay func(p2p.Config) p2p.Config                         // puts the links on another internet; nil = the machine's
	Socket   func(dir string) (net.Listener, error)              // opens the local door; nil = api.Listen
	Door     func(network, address string) (net.Listener, error) // opens that of the pages; nil = net.Listen
	Mail     alert.Send                                          // nil = mail.Send
}

func (c *Config) validate() error {
	if c.Dir == "" {
		return errors.New("a box needs a state directory")
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Room == nil {
		c.Room = room(c.Dir)
	}
	if c.Machine == nil {
		c.Machine = os.DirFS("/")
	}
	if c.TryAgain == 0 {
		c.TryAgain = 5 * time.Second
	}
	if c.Door == nil {
		c.Door = net.Listen
	}
	if c.Socket == nil {
		c.Socket = api.Listen
	}
	return nil
}

// Appliance is the running software of a box.
type Appliance struct {
	cfg      Config
	log      *slog.Logger
	id       ident.BoxID // that of key, unless the box is keyless
	key      ident.Key
	unlock   func()
	raftLog  *raftlog.Log
	chunks   *chunk.Store
	host     *p2p.Host
	peers    *transport.Peers
	node     *raftnode.Node
	accounts *account.Accounts
	logouts  *revocation.Book
	circle   *circle.Circle
	torch    *handover.Torch // nil at a keyless box
	home     *rejoin.Home
	reminder *staleroster.Reminder
	restores *restore.Detector
	marriage *circlemerge.Registry
	partings *circlesplit.Partings
	watch    *status.Watch
	alarm    *alert.Alarm
	porter   *jobs.Porter     // nil without http
	links    *sharelink.Links // likewise
	drills   *drill.Drills
	start    *firstboot.Start  // what the card asks for
	air      *air              // nil when somebody else looks after the radio
	socket   net.Listener      // of programs on this machine
	http     net.Listener      // of people; nil = none
	pages    *web.Server       // nil without http
	siteGate *access.Gate      // likewise
	apps     *nextcloud.Door   // nil without http
	shared   shared            // by the pages and the apps
	tongues  *langpref.Tongues // in which language people are spoken to
	public   public            // the circle's name in the world
	updater  *update.Updater   // nil where it takes no releases
	hasName  atomic.Bool       // remote access is set up, so the router may forward the web ports
	trial    atomic.Bool       // see onTrial
	disks    *dataDisks        // nil without a card

	claimCode string // for a fresh box, a gift, and a forgotten password
	seen      bool   // its screen has a display, as far as is known

	remains   recovery.Remains // of a circle, at the start
	keys      keyfile.Copies   // as they were found
	keyMended bool
	keyless   bool                            // it does nothing but show its files
	plate     atomic.Pointer[plate]           // never nil
	halted    atomic.Pointer[degraded.Reason] // of a stand-in, which has no storage, links or circle; else nil

	memory *budget.Budget // of all requests

	tooOld bool // for its circle: it does nothing but take an update

	mendedNotes []string // files that had gone bad, and were put right at the start

	anew chan struct{} // capacity 1: the box is to begin anew

	linked  bool            // the host runs
	base    *errgroup.Group // what the node stands on
	endBase context.CancelFunc
}

// Open opens everything that is on the box's disk, and its ports. The box is
// reachable, and answers, once Run is called.
func Open(cfg Config) (*Appliance, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return open(cfg, func() {})
}

func newAppliance(cfg Config) *Appliance {
	a := &Appliance{cfg: cfg, log: cfg.Logger, unlock: func() {}, endBase: func() {}, anew: make(chan struct{}, 1), memory: budget.New()}
	a.plate.Store(&plate{})
	return a
}

// open is Open; makeWay is called when nothing is left to open but the port of the pages.
func open(cfg Config, makeWay func()) (_ *Appliance, err error) {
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
	for _, step := range []func() error{a.openState, a.openStorage, a.openIdentity, a.openLinks, a.openUpdates, a.openPeople, a.openPublic, a.openMarriage, a.openLevel, a.openDoors} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	makeWay()
	if asideOrdered(cfg.Dir) { // at the stand-in, meanwhile
		return nil, raftnode.ErrAnew
	}
	if err := a.listen(); err != nil {
		return nil, err
	}
	return a, nil
}

func (a *Appliance) openState() error {
	unlock, err := statedir.Acquire(a.cfg.Dir)
	if err != nil {
		return err
	}
	a.unlock = unlock
	a.mendNotes()
	if err := finishAnew(a.cfg.Dir, a.log); err != nil {
		return err
	}
	return finishAside(a.cfg.Dir, a.log)
}

func (a *Appliance) openStorage() (err error) {
	a.raftLog, err = openRaftLog(filepath.Join(a.cfg.Dir, statedir.Log), a.log)
	if err != nil {
		return err
	}
	a.chunks, err = chunk.Open(chunk.Config{
		Dir: filepath.Join(a.cfg.Dir, statedir.Chunks), Logger: a.log, Room: a.cfg.Room, Reserve: status.ReserveBytes,
	})
	return err
}

// openRaftLog opens the log; a damaged one is kept aside, and the node comes back
// without it under new numbers.
func openRaftLog(dir string, log *slog.Logger) (*raftlog.Log, error) {
	cfg := raftlog.Config{Dir: dir, Logger: log, Room: room(filepath.Dir(dir))}
	l, err := raftlog.Open(cfg)
	if !errors.Is(err, raftlog.ErrDamaged) {
		return l, err
	}
	aside := statedir.AsideName(dir, time.Now())
	log.Error("raft log damaged", "err", err, "kept", aside)
	if err := os.Rename(dir, aside); err != nil {
		return nil, fmt.Errorf("set damaged raft log aside: %w", err)
	}
	return raftlog.Open(cfg)
}

// salvaged reads what can be read of the log that was set aside last.
func (a *Appliance) salvaged() (raftlog.Entries, error) {
	aside, err := fs.Glob(os.DirFS(a.cfg.Dir), statedir.Log+statedir.DotDamaged+"*")
	if err != nil || len(aside) == 0 {
		return nil, err
	}
	return raftlog.Salvage(raftlog.Config{Dir: filepath.Join(a.cfg.Dir, slices.Max(aside)), Logger: a.log})
}

// keepersPart: the last tenth of the disk is for the keeper's own files.
const keepersPart = 10

// room says how much is free on the disk of a directory.
func room(dir string) func() (int64, error) {
	return func() (int64, error) { return vfs.Room(dir) }
}

// openLinks opens the host and the node, and starts what the node stands on.
func (a *Appliance) openLinks() (err error) {
	links := p2p.Config{
		Key: a.key, Port: a.cfg.P2P, ListenIP: a.cfg.Listen, Dir: a.cfg.Dir,
		MDNS: a.cfg.LAN, PortMap: a.cfg.LAN, MapTCP: a.mapTCP(), MapTCPNow: a.hasName.Load, Logger: a.log,
		Strangers: a.cfg.LAN && strangersAllowed(a.cfg.Dir),
	}
	if a.keyless {
		links = p2p.Config{Key: a.key, Port: a.cfg.P2P, ListenIP: a.cfg.Listen, Logger: a.log}
	}
	if a.cfg.Underlay != nil {
		links = a.cfg.Underlay(links)
	}
	if a.host, err = p2p.New(links); err != nil {
		return callersError{err}
	}
	if a.peers, err = transport.New(transport.Config{Host: a.host, Logger: a.log}); err != nil {
		return err
	}
	var ctx context.Context
	ctx, a.endBase = context.WithCancel(context.Background())
	a.base = &errgroup.Group{}
	a.base.Go(func() error { return a.raftLog.Run(ctx) })
	a.node, err = raftnode.Open(raftnode.Config{
		Box: a.id, Dir: a.cfg.Dir, Log: a.raftLog, Chunks: a.chunks, Net: a.peers,
		Logger: a.log, PromoteAfter: a.cfg.PromoteAfter, Known: a.knownBoxes(), Salvaged: a.salvaged, Remains: a.remains,
		KeepersPart: keepersPart, NoticeHour: a.cfg.NoticeHour,
	})
	if err != nil {
		return err
	}
	a.peers.SetLimit(a.uploadLimit)
	a.linked = true
	a.base.Go(func() error { return a.host.Run(ctx) })
	a.base.Go(func() error { return a.peers.Run(ctx) })
	return nil
}

// uploadLimit is what the keeper of this box gives of its uplink now, in bytes per
// second; zero is all of it.
func (a *Appliance) uploadLimit(time.Time) (limit int64) {
	_ = a.node.Directory(func(v circlestate.View) error { // without a circle there is no limit
		limit = v.BoxSettings(a.id).Upload(a.now())
		return nil
	})
	return limit
}

func (a *Appliance) openPeople() (err error) {
	hasher := account.NewHasher(a.cfg.Cost)
	a.logouts = revocation.Open(revocation.Config{Box: a.id, Node: a.node, File: filepath.Join(a.cfg.Dir, statedir.Logouts), Logger: a.log})
	a.accounts, err = account.New(account.Config{
		Key: a.key, Directory: a.node, Hasher: hasher, Logouts: a.logouts, KnownFile: filepath.Join(a.cfg.Dir, statedir.Logins),
		Seen: a.alive, Date: a.node.Date, Logger: a.log,
	})
	if err != nil {
		return err
	}
	a.circle, err = circle.New(circle.Config{
		Key: a.key, Dir: a.cfg.Dir, Node: a.node, Host: a.host,
		Accounts: a.accounts, Hasher: hasher, Logger: a.log, Status: a.node.Status, Program: a.program(),
		Belonged: a.remains == recovery.OfCircle, Last: a.plate.Load().members(), Now: a.node.Date,
	})
	if err != nil {
		return err
	}
	a.openTorch()
	a.openCard()
	if !a.keyless {
		a.useRelays()
	}
	a.home = rejoin.New(rejoin.Config{Key: a.key, Dir: a.cfg.Dir, Host: a.host, Node: a.node, Ahead: a.circle.Ahead, Admit: a.circle.Admit, Reads: a.reads, Logger: a.log})
	a.openRestores()
	a.reminder = staleroster.New(staleroster.Config{Host: a.host, Node: a.node, Ahead: a.circle.Ahead, Logger: a.log})
	a.watch, err = status.New(status.Config{
		Box: a.id, Node: a.node, Own: a.node.Status, Free: a.node.Free, Rooms: a.node, Broken: a.node.Broken, Links: a.host.Links, Logger: a.log,
		Strangers: a.host.Strangers, Relays: a.host.HeldRelays,
		Outside: a.host.Outside, Outlook: a.host.Outlook, Reach: a.host.ReachOf,
		Disk:           func() (status.Disk, error) { return status.DiskOf(a.cfg.Dir) },
		Hardware:       func() status.Hardware { return status.ReadHardware(a.cfg.Machine, absolute(a.cfg.Dir)) },
		Wifi:           a.wifiNow,
		Now:            a.now,
		Home:           a.atHome,
		Out:            a.out,
		SecretsExposed: a.secretsExposed,
		Tickets:        a.circle.Desk().Tickets,
		Public:         a.publicName,
		Stirred:        a.node.Stirred,
		Near:           func() []ident.BoxID { return neighbours(a.host.Links(), lan.Here()) },
		CardProblems:   a.cardProblems,
		MendedNotes:    a.mendedNotes,
		File:           filepath.Join(a.cfg.Dir, statedir.Copies),
	})
	if err != nil {
		return err
	}
	a.partings = a.newPartings()
	a.drills = drill.New(drill.Config{
		Box: a.id, Dir: a.cfg.Dir, Net: a.host, Node: a.node, Accounts: a.accounts,
		Space: a.spaces().Space, Status: a.watch, Now: a.node.Date, Logger: a.log,
	})
	return nil
}

// openRestores also takes a keeper's word from the card, before any sync client is answered.
func (a *Appliance) openRestores() {
	if a.cfg.Boot != "" {
		said, err := seed.TakeRestored(seed.Dir(a.cfg.Boot))
		if said {
			err = errors.Join(err, restore.MarkStopped(a.cfg.Dir))
		}
		if said && err != nil {
			a.log.Warn("card says that the box was restored", "err", err)
		}
	}
	a.restores = restore.Open(restore.Config{Box: a.id, Dir: a.cfg.Dir, Node: a.node, Logger: a.log})
}

// openCard takes over what the card says.
func (a *Appliance) openCard() {
	cfg := firstboot.Config{
		Data: seed.Path(filepath.Join(a.cfg.Dir, statedir.Seed)), Circle: a.circle,
		Self: a.self, News: a.news, Found: a.trouble(), Snag: a.snag, Logger: a.log,
	}
	if a.cfg.Boot != "" {
		cfg.Card = seed.Dir(a.cfg.Boot)
	}
	a.start = firstboot.Open(cfg)
	if a.cfg.Wifi != nil {
		a.air = &air{Appliance: a, begun: time.Now()}
	}
}

// news is closed at the next change of the circle; a stand-in has none.
func (a *Appliance) news() <-chan struct{} {
	if a.node == nil {
		return nil
	}
	return a.node.News()
}

// roster is who belongs to the circle, nil where that is not known.
func (a *Appliance) roster() *roster.State {
	if a.circle == nil {
		return nil
	}
	return a.circle.Roster()
}

// trouble is what the start of the system found wrong, a sentence each.
func (a *Appliance) trouble() []layout.Fault {
	found, err := layout.ReadFaults(a.cfg.Machine)
	if err != nil {
		a.log.Warn("what the start found is not known", "err", err)
	}
	return found
}

// cardProblems are what is wrong with the card, for the report.
func (a *Appliance) cardProblems() (all []status.Sentence) {
	for _, p := range a.start.State().Problems {
		all = append(all, p)
	}
	return all
}

// absolute is a path as the kernel's list of mounts has it, as well as can be told.
func absolute(dir string) string {
	if abs, err := filepath.Abs(dir); err == nil {
		dir = abs
	}
	if real, err := filepath.EvalSymlinks(dir); err == nil {
		dir = real
	}
	return dir
}

// now is the time, on the clock of the place that the card names. It is for dates: a time in
// a zone has no monotonic reading, so its differences jump when the clock is set.
func (a *Appliance) now() time.Time {
	if zone, err := time.LoadLocation(a.start.Seed().TimeZone); err == nil && a.start.Seed().TimeZone != "" {
		return time.Now().In(zone)
	}
	return time.Now()
}

// self is this box in the roster, zero while it is in no circle.
func (a *Appliance) self() roster.Box {
	me, _ := a.circle.Roster().Box(a.id)
	return me
}

// Run runs the box until ctx ends: then the doors close, leadership moves to other
// houses, and everything is put down safely. It returns the reason when it ends by itself.
func (a *Appliance) Run(ctx context.Context) error {
	defer a.close()
	if a.tooOld {
		return a.awaitUpdate(ctx)
	}
	if a.keyless {
		return a.showFiles(ctx)
	}
	group, ctx := errgroup.WithContext(ctx)
	inner, doorsClosed := context.WithCancel(context.WithoutCancel(ctx)) // what is under way at the doors needs the node
	group.Go(func() error { return ended("node", a.node.Run(inner)) })
	group.Go(func() error { return ended("members", a.circle.FollowMembers(inner)) })
	group.Go(func() error { return ended("retirement", a.circle.ResumeRetire(ctx)) })
	group.Go(func() error { return ended("card", a.followCard(inner)) })
	group.Go(func() error { return ended("card", a.heedCard(ctx)) })
	group.Go(func() error { return ended("name plate", a.keepPlate(ctx)) })
	group.Go(func() error { return ended("key", a.tellKeyMended(ctx)) })
	group.Go(func() error { return ended("wifi", a.keepWifi(inner)) })
	group.Go(func() error { return ended("stick", a.readSticks(inner)) })
	group.Go(func() error { return ended("panel", a.showPanel(ctx)) })
	group.Go(func() error { return ended("log-outs", a.logouts.Run(inner)) })
	group.Go(func() error { return ended("keepers", a.torch.Run(inner)) })
	group.Go(func() error { return ended("home", a.home.Run(inner)) })
	group.Go(func() error { return ended("partings", a.partings.Run(ctx)) })
	group.Go(func() error { return ended("restores", a.restores.Run(ctx)) })
	group.Go(func() error { return ended("reminder", a.reminder.Run(inner)) })
	group.Go(func() error { return ended("marriage", a.marriage.Run(ctx)) })
	group.Go(func() error { return ended("diary", a.watch.Run(ctx)) })
	group.Go(func() error { return ended("alarm", a.alarm.Run(ctx)) })
	group.Go(func() error { return ended("photos", a.shared.photos.Run(ctx)) })
	group.Go(func() error { return ended("hang", a.tellHung(ctx)) })
	group.Go(func() error { return ended("names", a.answerNames(ctx)) })
	group.Go(func() error { return ended("update", a.followUpdates(ctx)) })
	group.Go(func() error { return ended("level", a.followLevel(inner)) })
	group.Go(func() error { return ended("updates of friends", a.takeFromFriends(ctx)) })
	group.Go(func() error { return ended("clock", a.followClocks(ctx)) })
	group.Go(func() error { return ended("tickets", a.circle.Desk().Run(ctx)) })
	group.Go(func() error {
		defer doorsClosed()
		return ended("doors", a.serveDoors(ctx))
	})
	group.Go(func() error { return ended("public name", a.servePublic(ctx)) })
	group.Go(func() error { return ended("old life", a.awaitAnew(ctx)) })
	a.log.Info("box runs", "box", a.id, "port", a.host.Port())
	return group.Wait()
}

func ended(part string, err error) error {
	if err != nil {
		return fmt.Errorf("%s: %w", part, err)
	}
	return nil
}

// close puts down what Open took up, in the opposite order.
func (a *Appliance) close() {
	for _, l := range []net.Listener{a.socket, a.http, a.public.https} {
		if l != nil {
			l.Close() // closed already after serving
		}
	}
	a.endBase()
	if a.host != nil && !a.linked {
		a.host.Close() // its ports must be free again; it never ran
	}
	if a.base != nil {
		if err := a.base.Wait(); err != nil {
			a.log.Error("box ends", "err", err)
		}
	}
	if a.node != nil {
		a.node.Close()
	}
	if a.base == nil && a.raftLog != nil {
		a.raftLog.Close() // it never ran, and has nothing to put down
	}
	if a.chunks != nil {
		if err := a.chunks.Close(); err != nil {
			a.log.Warn("close chunks", "err", err)
		}
	}
	a.unlock()
}

// Addr returns the address of the pages, empty when there are none.
func (a *Appliance) Addr() string {
	if a.http == nil {
		return ""
	}
	return a.http.Addr().String()
}

// atHome tells the status who is not at home.
func (a *Appliance) atHome() (lost *status.Outcast, returns []status.Return, parted *status.Parted) {
	if o := a.home.Outcast(); o != nil {
		lost = &status.Outcast{Since: o.Since, Box: o.Box, House: o.House, TooOld: o.TooOld}
	}
	for _, r := range a.home.Returns() {
		returns = append(returns, status.Return{Box: r.Name, House: r.House, Since: r.Since, TooOld: r.TooOld})
	}
	if p := a.home.Parted(); p != nil {
		parted = &status.Parted{Since: p.Since, Here: p.Here, There: p.There, Picked: p.Picked}
	}
	return lost, returns, parted
}
