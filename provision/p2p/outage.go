package p2p

import (
	"time"

	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
)

// SimulateOutage closes all links and refuses every box, member or not, for d or
// [p2papi.MaxSimulatedOutage], whichever is shorter. To other boxes it looks as if the house had burned
// down. The outage is not persisted, so it ends when the time is up or the process exits. The links
// are then re-established.
func (h *Host) SimulateOutage(d time.Duration) {
	d = min(d, p2papi.MaxSimulatedOutage)
	h.log.Info("simulating an outage", "for", d)
	h.accessPolicy.setOutageUntil(time.Now().Add(d))
	h.closeDisallowedConns()
	time.AfterFunc(d, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, l := range h.memberLinks {
			l.hasNewRoute.Store(true) // redial without backoff
			sleep.Wake(l.wake)
		}
	})
}

func (a *accessPolicy) setOutageUntil(until time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.simulatedOutageUntil = until
}

// isSimulatingOutage reports whether a simulated outage is in effect. During an outage the host
// neither accepts nor dials any connection.
func (a *accessPolicy) isSimulatingOutage() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return time.Now().Before(a.simulatedOutageUntil)
}
