package p2p

import "time"

// MaxSimulatedOutage is the longest for which a host plays dead.
const MaxSimulatedOutage = 2 * time.Minute

// SimulateOutage closes all links and refuses every box, member or not, for d, at most
// MaxSimulatedOutage: to the others it is as if the house had burned. It ends by itself and
// with the program, since nothing of it is kept; the links are then made again.
func (h *Host) SimulateOutage(d time.Duration) {
	d = min(d, MaxSimulatedOutage)
	h.log.Info("plays dead", "for", d)
	h.accessPolicy.setOutageUntil(time.Now().Add(d))
	h.closeDisallowedConns()
	time.AfterFunc(d, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, l := range h.links {
			l.hasNewRoute.Store(true) // it is dialled without delay
			trySignal(l.wake)
		}
	})
}

func (g *accessPolicy) setOutageUntil(until time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.outageUntil = until
}

// isSimulatingOutage reports whether nobody at all is let in, or called.
func (g *accessPolicy) isSimulatingOutage() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Now().Before(g.outageUntil)
}
