// Package relay is the program for a rented server: it passes on what boxes behind routers send each
// other, and brings visitors to them. It belongs to no circle, and can read nothing of what it passes on.
package relay

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/errgroup"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/statedir"
)

// metricsHeaderTimeout is how long a request for metrics may take to arrive.
const metricsHeaderTimeout = 15 * time.Second

// Config says how a rented relay runs. Dir and Circles are needed.
type Config struct {
	StateDir       string           // where its key is kept
	P2PPort        int              // TCP and UDP port; 0 = any free one
	ListenIP       netip.Addr       // the one address to listen on; zero = all of the machine
	AllowedCircles []ident.CircleID // which its operator allows
	DailyByteLimit int64            // bytes passed on for each circle in a day; 0 = no bound
	MetricsAddr    string           // where Prometheus finds figures, "host:port"; "" = nowhere
	HTTPSAddr      string           // where visitors come in, "host:port"; "" = nowhere
	HTTPAddr       string           // where visitors are led from to HTTPS, "host:port"; "" = nowhere
	Logger         *slog.Logger     // nil = none
}

// Relay passes on what the boxes of some circles send each other, and belongs to none.
type Relay struct {
	cfg             Config
	host            *p2p.Host
	metricsListener net.Listener
	visitors        visitorListeners
	unlockStateDir  func()
}

// Open opens the ports of a relay.
func Open(cfg Config) (*Relay, error) {
	if cfg.StateDir == "" || len(cfg.AllowedCircles) == 0 {
		return nil, errors.New("a relay needs a state directory and a circle")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	unlock, err := statedir.AcquireLock(cfg.StateDir)
	if err != nil {
		return nil, err
	}
	r := &Relay{cfg: cfg, unlockStateDir: unlock}
	if err := r.openListeners(); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

func (r *Relay) openListeners() error {
	key, err := loadOrCreateKey(r.cfg.StateDir)
	if err != nil {
		return err
	}
	r.host, err = p2p.New(p2p.Config{
		Key: key, Port: r.cfg.P2PPort, ListenIP: r.cfg.ListenIP, RelayForCircles: r.cfg.AllowedCircles, RelayDailyByteLimit: r.cfg.DailyByteLimit, Logger: r.cfg.Logger,
	})
	if err != nil {
		return err
	}
	if r.cfg.MetricsAddr != "" {
		if r.metricsListener, err = net.Listen("tcp", r.cfg.MetricsAddr); err != nil {
			return err
		}
	}
	return r.openVisitorListeners(key)
}

// IDAndPort returns what boxes call the relay, and the port where it listens.
func (r *Relay) IDAndPort() (ident.BoxID, int) { return r.host.Self(), r.host.Port() }

// Run relays until ctx ends.
func (r *Relay) Run(ctx context.Context) error {
	defer r.unlockStateDir()
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.host.Run(ctx) })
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
	r.visitors.close()
	r.unlockStateDir()
}

// metricsHandler serves what a relay's operator may know: how many boxes of which circle.
func (r *Relay) metricsHandler() http.Handler {
	reg := prometheus.NewRegistry()
	reg.MustRegister(tenantMetrics{r.host}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	if proxy := r.visitors.proxy; proxy != nil {
		reg.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "redhen_relay_visitors_refused", Help: "Visitors who were turned away since the start.",
		}, func() float64 { return float64(proxy.RefusedCount()) }))
	}
	return promhttp.HandlerFor(reg, promhttp.HandlerOpts{})
}

type tenantMetrics struct{ host *p2p.Host }

// Describe sends nothing: the circles are not known beforehand.
func (tenantMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect tells of each circle that has shown itself.
func (t tenantMetrics) Collect(ch chan<- prometheus.Metric) {
	gauge := func(name, help string, v float64, circle ident.CircleID) {
		ch <- prometheus.MustNewConstMetric(prometheus.NewDesc("redhen_relay_"+name, help, []string{"circle"}, nil),
			prometheus.GaugeValue, v, string(circle))
	}
	for _, tenant := range t.host.Tenants() {
		gauge("boxes", "Boxes of the circle.", float64(tenant.MemberCount), tenant.Circle)
		gauge("boxes_here", "Boxes of the circle that are connected.", float64(tenant.ConnectedCount), tenant.Circle)
		gauge("refused", "Connections that were refused, since the circle began too many in a minute, or has used up its day.", float64(tenant.RefusedCircuits), tenant.Circle)
		gauge("bytes", "Bytes passed on for the circle since the start.", float64(tenant.TotalBytes), tenant.Circle)
		gauge("bytes_today", "Bytes passed on for the circle in its present day, which --daily-gb bounds.", float64(tenant.BytesToday), tenant.Circle)
	}
}
