package boot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/core"
	"redhen/appliance/files/budget"
	"redhen/appliance/frontend/drain"
	"redhen/appliance/frontend/web/wifiui"
	"redhen/appliance/health/monitor"
	"redhen/appliance/public/ingress"
	"redhen/appliance/system/disklock"
	"redhen/appliance/system/firstboot"
	"redhen/appliance/system/identity"
	"redhen/appliance/system/wifisetup"
	"redhen/images/layout"
	"redhen/provision/bootconfig"
	"redhen/provision/p2p/netaddr"
	"redhen/provision/slots"
	"redhen/provision/stall"
)

// machine holds the parts of a box that work without its storage, its key and its circle: the
// listeners, the settings from the SD card and the Wi-Fi. [Appliance] and [fallbackServer] are built
// on it.
type machine struct {
	cfg                Config
	log                *slog.Logger
	socketListener     net.Listener          // serves the local API to clients on this machine
	httpListener       net.Listener          // serves users; nil if HTTP is disabled
	firstBoot          *firstboot.Setup      // applies the settings on the SD card
	wifiController     *wifisetup.Controller // nil if the box does not manage Wi-Fi
	identityRecord     identity.RecordFile   // the names of the box, as last saved
	hasDisplay         bool                  // a display is known to be connected to the screen output
	memoryBudget       *budget.Budget        // shared by all requests
	factoryResetSignal chan struct{}         // receives a value when a reset is ordered; has capacity 1

	voltageWatcher *monitor.VoltageWatcher
	setupLanguage  *setupLanguage
	unlocker       *atomic.Pointer[disklock.Unlocker] // nil except in the fallback server
}

func newMachine(cfg Config) *machine {
	return &machine{cfg: cfg, log: cfg.Logger, factoryResetSignal: make(chan struct{}, 1), memoryBudget: budget.New(), voltageWatcher: newVoltageWatcher(cfg), setupLanguage: newSetupLanguage(cfg)}
}

// openFirstBoot fills in the machine-specific fields of cfg and loads the settings from the SD
// card. If the box manages Wi-Fi, it also creates the Wi-Fi controller, which calls mayHaveKeeper
// to learn whether the box has, or might have, a keeper.
func (m *machine) openFirstBoot(cfg firstboot.Config, mayHaveKeeper func() bool) {
	cfg.BootFaults, cfg.Logger = m.bootFaults(), m.log
	if cfg.ImportedSettingsStore == nil { // nothing is imported into a store that the caller keeps in memory
		cfg.ImportedSettingsStore = core.NewSettingsStore(m.cfg.StateDir)
		if m.cfg.BootDir != "" {
			cfg.BootPartition = bootconfig.DirVolume(m.cfg.BootDir)
		}
	}
	m.firstBoot = firstboot.Open(cfg)
	if m.cfg.WifiHardware != nil {
		m.wifiController = wifisetup.New(wifisetup.Config{
			Hardware: *m.cfg.WifiHardware, MachineFS: m.cfg.MachineFS, FirstBoot: m.firstBoot,
			MayHaveKeeper: mayHaveKeeper, CodelessClaimWindow: m.codelessClaimWindow, Logger: m.log,
		})
	}
}

// bootFaults returns the faults that the system detected while booting.
func (m *machine) bootFaults() []layout.BootFault {
	found, err := layout.ReadFaults(m.cfg.MachineFS)
	if err != nil {
		m.log.Warn("cannot read boot faults", "err", err)
	}
	return found
}

// localTime returns the current time in the time zone that the SD card's settings name. Use it only
// for dates. A time that is converted to a zone has no monotonic reading, so differences between
// such times jump when the clock is set.
func (m *machine) localTime() time.Time {
	if zone, err := time.LoadLocation(m.firstBoot.ImportedSettings().TimeZone); err == nil && m.firstBoot.ImportedSettings().TimeZone != "" {
		return time.Now().In(zone)
	}
	return time.Now()
}

// Addr returns the address of the web UI, or "" if HTTP is disabled.
func (m *machine) Addr() string {
	if m.httpListener == nil {
		return ""
	}
	return m.httpListener.Addr().String()
}

// openHTTPListener opens the listener of the web UI, unless HTTP is disabled.
func (m *machine) openHTTPListener() (err error) {
	if m.cfg.HTTPAddr == "" {
		return nil
	}
	if m.httpListener, err = m.cfg.ListenHTTP("tcp", m.cfg.HTTPAddr); err != nil {
		return permanentError{fmt.Errorf("listen for the web UI: %w", err)}
	}
	return nil
}

// codelessClaimWindow returns how long after startup an unclaimed box can be claimed without its
// claim code.
//
// The code stops a neighbour from claiming the box before its intended keeper does. The box
// therefore requires the code whenever the keeper is known to have it, on paper or on a display.
// The box must not require a code that appears only on a screen that nobody can see, because
// someone with just a box, a router and a phone could then never claim it. A screen therefore
// counts only if a display is known to be connected (see [panel.IsDisplayConnected]). Where that
// cannot be determined, the window applies, and it reopens each time the box is plugged in.
func (m *machine) codelessClaimWindow() time.Duration {
	if m.firstBoot.IsGift() || m.hasDisplay {
		return 0
	}
	return codelessClaimDuration
}

// serveListener serves h on l until ctx is done, and then shuts the server down gracefully.
func (m *machine) serveListener(ctx context.Context, l net.Listener, h http.Handler) error {
	return m.serveWithHeaderLimit(ctx, l, h, maxRequestHeaderBytes)
}

// serveWithHeaderLimit is like serveListener, but limits the request headers to the given number of
// bytes.
func (m *machine) serveWithHeaderLimit(ctx context.Context, l net.Listener, h http.Handler, headerLimit int) error {
	requestCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel() // cancels requests that outlast shutdownGracePeriod
	srv := &http.Server{
		Handler:           stall.Handler(drain.Handler(m.memoryBudget.Handler(m.detectProxy(identifyVisitor(m.wrapForFeatures(h)))))),
		HTTP2:             &http.HTTP2Config{WriteByteTimeout: stall.Timeout, MaxConcurrentStreams: maxHTTP2Streams},
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       httpIdleTimeout,
		MaxHeaderBytes:    headerLimit,
		BaseContext:       func(net.Listener) context.Context { return requestCtx },
		ConnContext:       contextWithRemoteAddr,
		ErrorLog:          slog.NewLogLogger(m.log.Handler(), slog.LevelDebug),
	}
	if _, isSocket := l.Addr().(*net.UnixAddr); isSocket { // a local command may pause, as in a pager
		srv.Handler = drain.Handler(m.memoryBudget.Handler(m.detectProxy(h)))
	}
	if l == m.httpListener { // the ingress proxies limit the connections for HTTPS
		srv.ConnState = limitConns(maxHTTPConns)
	}
	failed := make(chan error, 1)
	go func() { failed <- srv.Serve(l) }() // returns after Shutdown or Close
	select {
	case err := <-failed:
		return fmt.Errorf("serve %s: %w", l.Addr(), err)
	case <-ctx.Done():
	}
	shutdownCtx, cancelShutdown := context.WithTimeout(requestCtx, shutdownGracePeriod)
	defer cancelShutdown()
	if err := srv.Shutdown(shutdownCtx); err != nil {
		cancel()
		srv.Close() // its only error is that the listener is already closed
	}
	if err := <-failed; !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve %s: %w", l.Addr(), err)
	}
	return nil
}

// wrapForFeatures applies [core.EarlyHooks.WrapServer].
func (m *machine) wrapForFeatures(h http.Handler) http.Handler {
	for _, hooks := range m.cfg.Features.Early {
		if hooks.WrapServer != nil {
			h = hooks.WrapServer(h)
		}
	}
	return h
}

// limitConns returns a hook for [http.Server.ConnState]. It refuses no new connection, because
// behind a reverse proxy all clients have one address.
func limitConns(limit int) func(net.Conn, http.ConnState) {
	var open ingress.ConnSet
	return func(c net.Conn, state http.ConnState) {
		if state == http.StateNew {
			from, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // unknown addresses count as one visitor
			open.Add(c, slots.Network(from.Addr()).String(), limit, 0)
		} else if state == http.StateHijacked || state == http.StateClosed { // WebSockets and tunnels have their own limits
			open.Remove(c)
		}
	}
}

// identifyVisitor counts a request towards the shares of its address until it authenticates. Behind
// a reverse proxy, that is the address which the proxy has added. A client on a private network can
// forge the header, but gains only what a flood from many addresses gets.
func identifyVisitor(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from, _ := netip.ParseAddrPort(r.RemoteAddr) // unknown addresses count as one visitor
		addr, hops := from.Addr().Unmap(), strings.Join(r.Header.Values("X-Forwarded-For"), ",")
		if named, err := netip.ParseAddr(strings.TrimSpace(hops[strings.LastIndex(hops, ",")+1:])); err == nil && !netaddr.IsPublic(addr) {
			addr = named
		}
		next.ServeHTTP(w, r.WithContext(slots.NewContext(r.Context(), slots.Anonymous(addr))))
	})
}

// detectProxy applies [account.DetectProxy], except to the clients of the setup hotspot. They are
// known by their addresses, and an iPhone looks for the captive portal with HTTP/1.0, like a proxy.
func (m *machine) detectProxy(next http.Handler) http.Handler {
	detect := account.DetectProxy(next, m.cfg.IsBehindProxy)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if m.wifiController != nil && m.wifiController.IsHotspotRequest(r) {
			next.ServeHTTP(w, r)
		} else {
			detect.ServeHTTP(w, r)
		}
	})
}

// contextWithRemoteAddr records in the context where a connection comes from, for checking
// passwords.
func contextWithRemoteAddr(ctx context.Context, c net.Conn) context.Context {
	if ingress.IsForwarded(c) {
		ctx = account.WithForwarded(ctx)
	}
	if _, isSocket := c.LocalAddr().(*net.UnixAddr); isSocket {
		return ctx
	}
	ctx = stall.ConnContext(ctx, c)
	from, _ := netip.ParseAddrPort(c.RemoteAddr().String()) // an unknown address is not at home
	return account.WithSourceAddr(ctx, from.Addr().Unmap())
}

// withCaptivePortal puts the captive portal of the setup hotspot in front of next, if the box manages
// Wi-Fi.
func (m *machine) withCaptivePortal(next http.Handler, mayHaveKeeper func() bool) http.Handler {
	if m.wifiController == nil {
		return next
	}
	return m.wifiController.RecordVisits(wifiui.CaptivePortal(next, m.wifiController.IsHotspotRequest, mayHaveKeeper))
}

// closeListeners releases the ports of the web UI and the local API.
func (m *machine) closeListeners() {
	for _, l := range []net.Listener{m.socketListener, m.httpListener} {
		if l != nil {
			l.Close() // already closed if it was serving
		}
	}
}

// timeZoneName returns the IANA name of the box's time zone. It returns "" if the zone has no name
// or is UTC, which means that nobody has set it.
func (m *machine) timeZoneName() string {
	name := m.localTime().Location().String()
	if name == "Local" {
		target, _ := os.Readlink("/etc/localtime") // without the link, the zone has no name
		_, name, _ = strings.Cut(target, "zoneinfo/")
	}
	if strings.HasSuffix(name, "UTC") || strings.HasPrefix(name, "/") { // $TZ may name a file
		return ""
	}
	return name
}
