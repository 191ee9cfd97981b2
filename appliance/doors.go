package appliance

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/account"
	"redhen/appliance/account/cookie"
	"redhen/appliance/account/langpref"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/dav"
	"redhen/appliance/frontend/drain"
	"redhen/appliance/frontend/web"
	"redhen/appliance/frontend/web/passkey"
	"redhen/appliance/frontend/web/user/sitesui"
	"redhen/appliance/i18n"
	"redhen/appliance/public/ingress"
	"redhen/appliance/system/firstboot"
	"redhen/board/panel"
	"redhen/images/layout"
	"redhen/provision/ident"
	"redhen/provision/p2p/lan"
	"redhen/provision/p2p/localname"
)

// Timeouts of the doors. There is none for a whole body: an upload from a slow line
// may take a day.
const (
	headerPatience = 15 * time.Second
	idlePatience   = 2 * time.Minute
	maxHeader      = 64 << 10
	lastAnswers    = 5 * time.Second // what is under way may end so long after the stop

	// freeClaim is how long after its start a fresh box whose code nobody is known to have
	// may be claimed from its own network without it.
	freeClaim = 15 * time.Minute
)

// openDoors opens the socket and makes the pages; nothing answers before serveDoors.
func (a *Appliance) openDoors() (err error) {
	a.claimCode = newClaimCode()
	a.seen = a.cfg.Panel.Screen != nil && panel.Seen(a.cfg.Machine)
	if a.socket, err = a.cfg.Socket(a.cfg.Dir); err != nil {
		return fmt.Errorf("open %s: %w", api.SocketName, err)
	}
	a.tongues = langpref.New(a.spaces(), time.Now)
	a.alarm = a.newAlarm()
	a.openShared()
	a.apps = a.appsDoor()
	if a.cfg.HTTP == "" {
		return nil
	}
	cfg := web.Config{
		Organizer: a.shared.organizer, Photos: a.shared.photos, Previews: a.shared.previews, Uploads: a.shared.uploads,
		Box: a.id, Circle: a.circle, Desk: a.circle.Desk(), Sessions: a.accounts, Status: a.watch, Copies: a.node,
		Spaces: a.spaces(), Trash: a.trash(), Albums: new(a.Albums()), Tongues: a.tongues, Claim: web.NewRule("", a.withoutCode(), nil).Or(a.opens),
		Proof: web.NewRule("", 0, nil).Or(a.opens), Start: a.start, Names: a.hostNames, Now: a.now, Ran: time.Now, Logger: a.log,
		Near: func() []ident.BoxID { return near(a.host.Links(), lan.Here()) }, Returns: a.home, Care: a.care(), Naming: a, Image: a.image, Alarm: a.alarm,
		Partings: a.partings, Torch: a.torch,
	}
	if a.keyless {
		cfg.OnlyShows = a.Stuck
	} else {
		cfg.Bring = a.openBring()
		cfg.Outside = a.newOutside()
		a.links = cfg.Outside.Links
		cfg.Marriage = a.marriage
	}
	if a.disks != nil {
		cfg.Found = a.disks
	}
	if a.air != nil {
		cfg.Wifi = a.air
	}
	if a.cfg.LAN {
		cfg.FreeName = a.public.domain
		cfg.Fresh = (&freshBoxes{ask: localname.Ask, now: time.Now}).list
	}
	a.siteGate = a.newGate()
	cfg.Gate = a.siteGate
	cfg.Sites = sitesui.Config{Sites: new(a.Sites()), Hosts: a.Hosts(), Previews: a.shared.previews}
	a.pages, err = web.New(cfg)
	if err != nil {
		return fmt.Errorf("open the pages: %w", err)
	}
	return nil
}

// care is what people do for the circle and this box.
func (a *Appliance) care() web.Care {
	c := web.Care{Drills: a.drills, Scrubber: a.node, Strangers: a, Anew: a, Restored: a.restores.Mark}
	if a.updater != nil {
		c.Updates = a.updater
	}
	if a.disks != nil {
		c.Disks = a.disks
	}
	if b := a.bakery(); b != nil {
		c.Bakery = b
	}
	return c
}

// opens reports whether a code proves that the box is somebody's: of a gift that on the
// paper alone, else the one that the box shows.
func (a *Appliance) opens(code string) bool {
	if a.start.IsGift() {
		return a.start.Claims(code)
	}
	return subtle.ConstantTimeCompare([]byte(code), []byte(a.claimCode)) == 1
}

// withoutCode is how long after the start a fresh box may be claimed without its code.
//
// The code keeps a neighbour out who is faster than whoever the box is for, so it is asked for
// where they are known to have it: on paper, or on a display. It must not be asked for where
// it stands on a screen that nobody has: a person with a box, a router and a phone could then
// never claim it. So a screen counts only with a display that is known to be connected (see
// panel.Seen); where that cannot be known, these minutes stay, and begin again whenever the
// box is plugged in.
func (a *Appliance) withoutCode() time.Duration {
	if a.start.IsGift() || a.seen {
		return 0
	}
	return freeClaim
}

// newClaimCode draws what somebody from elsewhere must know to claim a fresh box.
func newClaimCode() string {
	var b [8]byte
	rand.Read(b[:]) // never fails (crypto/rand, Go 1.24)
	return fmt.Sprintf("%08d", binary.BigEndian.Uint64(b[:])%100_000_000)
}

// serveDoors serves people and programs until ctx ends, then lets what is under way end.
func (a *Appliance) serveDoors(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	serve := func(l net.Listener, h http.Handler) {
		group.Go(func() error { return a.serveDoor(ctx, l, h) })
	}
	serve(a.socket, a.localGate(a.localDoor()))
	if a.http != nil {
		serve(a.http, a.air.atDoor(a.publicDoors(ctx), a.claimed))
		secure, doors := tls.NewListener(a.public.here, a.public.certs.TLS()), a.publicDoors(ctx)
		group.Go(func() error { return a.serveHeaders(ctx, secure, doors, cookie.MaxHeader) })
		group.Go(func() error { return a.pages.Run(ctx) })
	}
	if a.links != nil {
		group.Go(func() error { return a.links.Run(ctx) })
	}
	if a.porter != nil {
		group.Go(func() error { return a.porter.Run(ctx) })
	}
	return group.Wait()
}

func (a *Appliance) serveDoor(ctx context.Context, l net.Listener, h http.Handler) error {
	return a.serveHeaders(ctx, l, h, maxHeader)
}

// serveHeaders is serveDoor for requests whose headers have up to so many bytes.
func (a *Appliance) serveHeaders(ctx context.Context, l net.Listener, h http.Handler, maxHeader int) error {
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end() // requests that outlive lastAnswers are broken off
	srv := &http.Server{
		Handler:           drain.Handler(a.memory.Handler(h)),
		ReadHeaderTimeout: headerPatience,
		IdleTimeout:       idlePatience,
		MaxHeaderBytes:    maxHeader,
		BaseContext:       func(net.Listener) context.Context { return life },
		ConnContext:       withSource,
		ErrorLog:          slog.NewLogLogger(a.log.Handler(), slog.LevelDebug),
	}
	failed := make(chan error, 1)
	go func() { failed <- srv.Serve(l) }() // ends with Shutdown or Close
	select {
	case err := <-failed:
		return fmt.Errorf("serve %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	last, done := context.WithTimeout(life, lastAnswers)
	defer done()
	if err := srv.Shutdown(last); err != nil {
		end()
		srv.Close() // its error is that of a listener closed already
	}
	if err := <-failed; !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve %s: %w", l.Addr(), err)
	}
	return nil
}

// withSource notes where a request comes from, for the slowing of guesses.
func withSource(ctx context.Context, c net.Conn) context.Context {
	if ingress.Brought(c) {
		ctx = account.Brought(ctx)
	}
	if from, err := netip.ParseAddrPort(c.RemoteAddr().String()); err == nil {
		return account.WithSource(ctx, from.Addr().Unmap())
	}
	return ctx
}

// until has requests end with ctx, too.
func until(ctx context.Context, h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		life, end := context.WithCancel(r.Context())
		defer end()
		defer context.AfterFunc(ctx, end)()
		h.ServeHTTP(w, r.WithContext(life))
	})
}

// publicDoors are what everybody in the house, and later in the world, may knock at.
func (a *Appliance) publicDoors(ctx context.Context) http.Handler {
	mux := http.NewServeMux()
	davDoor := dav.New(dav.Config{
		Auth:   dav.NewPasswords(a.accounts, account.Realm, nil),
		Spaces: a.spaces(), Albums: a.Albums(), Sites: a.Sites(), Tongues: a.tongues, Logger: a.log,
	})
	mux.Handle("/dav", davDoor)
	mux.Handle("/dav/", davDoor)
	a.keeperRoutes(mux)
	if keys, err := passkey.New(a.passkeys()); err != nil {
		a.log.Error("passkeys", "err", err)
	} else {
		mux.Handle("/passkey", keys)
		mux.Handle("/passkey/", keys)
	}
	mux.HandleFunc("GET /healthz", a.signOfLife)
	mux.Handle("/live/", until(ctx, a.pages)) // they would hold up the end
	mux.Handle("/", a.pages)
	return a.publicGate(a.recalled(ctx, a.newNameDoor(a.behindSites(a.apps.Before(folderProgramsTo(davDoor, mux))))))
}

// folderProgramsTo leads programs that look for a folder to the door that has them, wherever
// they begin: Windows asks at the top of the server before it connects one below.
func folderProgramsTo(davDoor, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodOptions || r.Method == "PROPFIND" {
			davDoor.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// signOfLife answers once everything that the doors ask for was ready to take a turn; a box
// of which a part hangs is silent, and whoever watches it starts it again.
func (a *Appliance) signOfLife(w http.ResponseWriter, r *http.Request) {
	if _, err := a.node.Status(r.Context()); err != nil {
		return // nobody waits any more
	}
	io.WriteString(w, "ok\n")
}

// recallPatience bounds how long the doors wait for a box that has just started.
const recallPatience = 10 * time.Second

// recalled has requests that come right after a start wait until the box knows again whom
// it knew: to be told that a password is wrong, because of a power cut, is no answer.
// A box whose friends are away answers with what it knows.
func (a *Appliance) recalled(ctx context.Context, h http.Handler) http.Handler {
	patience, end := context.WithTimeout(ctx, recallPatience)
	go func() { // ends with the patience, at the latest
		defer end()
		if err := a.node.Recall(patience); err != nil && ctx.Err() == nil {
			a.log.Warn("the box serves before it knows all that its log has", "err", err)
		}
	}()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-patience.Done():
			h.ServeHTTP(w, r)
		case <-r.Context().Done():
		}
	})
}

// localDoor is for programs on this machine that may open the socket.
func (a *Appliance) localDoor() http.Handler { return api.New(a.apiConfig()) }

func (a *Appliance) apiConfig() api.Config {
	cfg := api.Config{
		Restored:     func(ctx context.Context) error { return a.restores.Mark(ctx) },
		SetStrangers: a.SetStrangers, Marriage: a.marriage, Naming: a, Partings: a.partings, Torch: a.torch,
		Box: a.About, Circle: a.circle, Home: a.home, Status: a.watch, Spaces: a.spaces(), Care: a.node, Drills: a.drills, Logger: a.log,
		Sites: a.Sites(), Bakery: a.bakery(), Image: a.image, Tongues: a.tongues,
	}
	if a.updater != nil {
		cfg.Updates = a.updater
	}
	if a.disks != nil {
		cfg.Disks = a.disks
	}
	return cfg
}

// About is what this box says of itself.
func (a *Appliance) About() api.Box {
	b := api.Box{ID: a.id, Pages: a.Addr(), Level: layout.Level, Stuck: a.Stuck()}
	if a.host != nil {
		b.Port, b.Addresses = a.host.Port(), a.host.Addrs()
	}
	if !b.Stuck.IsZero() {
		return b
	}
	b.ClaimCode, b.Paper, b.Start = a.claimCode, a.start.HasCode(), api.StartOf(i18n.English(), a.start.State())
	if a.start.IsGift() {
		b.ClaimCode = "" // it opens nothing
	}
	b.Agreed, _, _ = a.circle.Formats() // zero where it is not known
	r := a.circle.Roster()
	if r == nil {
		return b
	}
	me, _ := r.Box(b.ID)
	h, _ := r.House(me.House)
	b.Gift, b.Left = me.Gift, a.circle.Left()
	if !b.Gift && !b.Left && b.Start.Doing != firstboot.AskReset {
		b.ClaimCode = ""
	}
	b.Claimed, b.Circle, b.Name, b.House = r.Active(b.ID) || me.Status.ShutOut(), r.Name(), me.Name, h.Name
	return b
}
