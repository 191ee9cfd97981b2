// Package relay implements the program that runs on a rented server. It relays traffic between
// boxes that are behind NAT routers, and forwards visitors from the internet to those boxes. A
// relay belongs to no circle and holds no key for the traffic that it forwards.
//
// The operator admits circles by their IDs or by invitation (see [Admin] and package relayapi). A
// relay can also be the name server of a zone, in which it gives each invited circle a name.
// Whoever controls that zone can obtain certificates for those names.
//
// The state directory holds the key, the state file with invitations, grants, name claims and DNS
// records, and the roster chain of each circle. Traffic counters are kept in memory.
package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/errgroup"

	"redhen/appliance/public/ingress"
	"redhen/appliance/public/relay/dnszone"
	"redhen/appliance/public/relay/relayapi"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/relayauth"
	"redhen/provision/statedir"
)

// metricsHeaderTimeout is the time allowed for reading the headers of a metrics request.
const metricsHeaderTimeout = 15 * time.Second

// Config configures a relay. StateDir is required.
type Config struct {
	StateDir                string           // holds the relay's key and state
	P2PPort                 int              // TCP and UDP; 0 picks a free port
	ListenIP                netip.Addr       // zero listens on all addresses of the machine
	AllowedCircles          []ident.CircleID // the circles that need no invitation
	DailyByteLimitPerCircle int64            // for each of AllowedCircles; 0 means no limit
	InvitedDailyByteLimit   int64            // 0 means DefaultInvitedDailyByteLimit, negative means no limit
	Identity                Identity         // the zone, host name and public addresses
	DNSAddr                 string           // host:port of the name server, if there is a zone; "" disables it
	MetricsAddr             string           // host:port for Prometheus metrics; "" disables them
	HTTPSAddr               string           // host:port for visitors; "" disables it
	AltHTTPSAddr            string           // a second host:port for visitors, usually port 8443; "" disables it
	HTTPAddr                string           // host:port that redirects visitors to HTTPS; "" disables it
	Resolver                Resolver         // nil means net.DefaultResolver
	Logger                  *slog.Logger     // nil discards logs
}

// Resolver looks up DNS records. [net.Resolver] implements it.
type Resolver interface {
	LookupTXT(ctx context.Context, name string) ([]string, error)
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// Relay forwards traffic for the circles that its operator has admitted. It is not a member of any
// circle.
type Relay struct {
	cfg              Config
	key              ident.Key
	host             *p2p.Host
	tenants          *relayauth.Registry
	limits           circleLimits
	probeListener    func(context.Context, netip.AddrPort, ident.BoxID) error
	nameServer       *dnszone.Server // nil if the relay serves no zone
	metricsListener  net.Listener
	visitorListeners visitorListeners
	unlockStateDir   func()

	reloadMu sync.Mutex // serializes writes to current
	current  atomic.Pointer[snapshot]

	announcementsMu sync.Mutex
	announcements   map[ident.BoxID][]string // the host names that each box announced last
}

// Open creates a relay and opens its listeners.
func Open(cfg Config) (*Relay, error) {
	if cfg.StateDir == "" {
		return nil, errors.New("a relay needs a state directory")
	}
	if cfg.Resolver == nil {
		cfg.Resolver = net.DefaultResolver
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	unlock, err := statedir.AcquireLock(cfg.StateDir)
	if err != nil {
		return nil, err
	}
	r := &Relay{cfg: cfg, unlockStateDir: unlock, limits: newCircleLimits(), probeListener: ingress.Probe, announcements: map[ident.BoxID][]string{}}
	if err := r.openListeners(); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

// openHost opens the peer-to-peer port and restores the circles from the state directory.
func (r *Relay) openHost() (err error) {
	if r.key, err = loadOrCreateKey(r.cfg.StateDir); err != nil {
		return err
	}
	r.host, err = p2p.New(p2p.Config{
		Key: r.key, Port: r.cfg.P2PPort, ListenIP: r.cfg.ListenIP, Logger: r.cfg.Logger,
		RelayForCircles: []ident.CircleID{}, // reload sets the circles
	})
	if err != nil {
		return err
	}
	r.tenants = r.host.RelayTenants()
	if err := r.storeConfig(r.localAddrs()); err != nil {
		return err
	}
	r.loadRosterChains()
	r.tenants.SaveRosterChain, r.tenants.ClaimHostnames = r.saveRosterChain, r.claimHostnames
	r.host.Handle(relayapi.Protocol, p2p.AllowAllRelayClients, r.handleRequest)
	return nil
}

func (r *Relay) openListeners() (err error) {
	if err := r.openHost(); err != nil {
		return err
	}
	if err := r.openNameServer(); err != nil {
		return err
	}
	if r.cfg.MetricsAddr != "" {
		if r.metricsListener, err = net.Listen("tcp", r.cfg.MetricsAddr); err != nil {
			return err
		}
	}
	return r.openVisitorListeners()
}

// IDAndPort returns the ID by which boxes address the relay, and its peer-to-peer port.
func (r *Relay) IDAndPort() (ident.BoxID, int) { return r.host.Self(), r.host.Port() }

// Run relays traffic until ctx is done.
func (r *Relay) Run(ctx context.Context) error {
	defer r.unlockStateDir()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.host.Run(ctx) })
	group.Go(func() error { r.watchState(ctx); return nil })
	group.Go(func() error { r.maintainIdentity(ctx); return nil })
	if r.nameServer != nil {
		group.Go(func() error { return r.nameServer.Run(ctx) })
	}
	if r.metricsListener != nil {
		srv := &http.Server{Handler: r.metricsHandler(), ReadHeaderTimeout: metricsHeaderTimeout}
		stop := context.AfterFunc(ctx, func() { srv.Close() })
		defer stop()
		group.Go(func() error {
			if err := srv.Serve(r.metricsListener); !errors.Is(err, http.ErrServerClosed) {
				return fmt.Errorf("metrics: %w", err)
			}
			return nil
		})
	}
	r.serveVisitors(ctx, group)
	return group.Wait()
}

func (r *Relay) close() {
	if r.host != nil {
		r.host.Close()
	}
	if r.metricsListener != nil {
		r.metricsListener.Close()
	}
	if r.nameServer != nil {
		r.nameServer.Close()
	}
	r.visitorListeners.close()
	r.unlockStateDir()
}

// metricsHandler serves the metrics that a relay's operator may see, such as the number of boxes in
// each circle.
func (r *Relay) metricsHandler() http.Handler {
	reg := prometheus.NewRegistry()
	reg.MustRegister(circleUsageCollector{r.host}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if proxy := r.visitorListeners.proxy; proxy != nil {
		reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "redhen_relay_visitors_refused", Help: "Visitors who were turned away since the start.",
		}, func() float64 { return float64(proxy.RefusedCount()) }))
	}
	return promhttp.HandlerFor(reg, promhttp.HandlerOpts{})
}

// circleUsageCollector is a Prometheus collector for the usage of each circle.
type circleUsageCollector struct{ host *p2p.Host }

// Describe sends no descriptors, because the circles are not known in advance.
func (circleUsageCollector) Describe(chan<- *prometheus.Desc) {}

// Collect sends the metrics of each circle that has identified itself to the relay.
func (c circleUsageCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(name, help string, v float64, circle ident.CircleID) {
		ch <- prometheus.MustNewConstMetric(prometheus.NewDesc("redhen_relay_"+name, help, []string{"circle"}, nil),
			prometheus.GaugeValue, v, string(circle))
	}
	for _, tenant := range c.host.TenantStats() {
		gauge("boxes", "Boxes of the circle.", float64(tenant.MemberCount), tenant.CircleID)
		gauge("boxes_here", "Boxes of the circle that are connected.", float64(tenant.ConnectedMemberCount), tenant.CircleID)
		gauge("refused", "Connections that were refused, since the circle began too many in a minute, or has used up its day.", float64(tenant.RefusedCircuitCount), tenant.CircleID)
		gauge("bytes", "Bytes passed on for the circle since the start.", float64(tenant.TotalBytes), tenant.CircleID)
		gauge("bytes_today", "Bytes passed on for the circle in its present day, which --daily-gb bounds.", float64(tenant.BytesToday), tenant.CircleID)
	}
}
