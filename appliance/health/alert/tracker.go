package alert

import (
	"maps"
	"slices"
	"time"

	"redhen/appliance/health/status"
)

// alertDelays say how long things last before somebody is told.
type alertDelays struct {
	pollInterval time.Duration // between two looks
	severeDelay  time.Duration
	offlineDelay time.Duration
	quietPeriod  time.Duration // what comes back within it was never over
}

func newAlertDelays(hour time.Duration) alertDelays {
	return alertDelays{pollInterval: max(hour/60, time.Second), severeDelay: hour, offlineDelay: 24 * hour, quietPeriod: hour / 4}
}

// alertTracker is for how long this box has seen each alarm, by its running time: no clock that is set changes it. It is pure.
type alertTracker struct {
	alertDelays
	startedAt, lastObservedAt time.Time
	episodes                  map[string]alertEpisode // by key
}

// alertEpisode is an alarm that is there, or was a short while ago.
type alertEpisode struct {
	firstSeen, lastSeen time.Time
	family              string
	policy              status.AlertPolicy
}

// observe notes what is there now.
func (w *alertTracker) observe(alerts []status.Alert, now time.Time) {
	if w.episodes == nil {
		w.startedAt, w.episodes = now, map[string]alertEpisode{}
	}
	w.lastObservedAt = now
	for _, a := range alerts {
		s, ok := w.episodes[a.Key]
		if !ok {
			s = alertEpisode{firstSeen: now, family: a.Family, policy: a.Policy}
		}
		s.lastSeen = now
		w.episodes[a.Key] = s
	}
	maps.DeleteFunc(w.episodes, func(_ string, s alertEpisode) bool { return now.Sub(s.lastSeen) >= w.quietPeriod })
}

// isDue reports whether an alarm has lasted long enough. A box that was started meanwhile believes the date since which a
// house is away, when it has missed the house for a while itself.
func (w *alertTracker) isDue(a status.Alert, date time.Time) bool {
	s, ok := w.episodes[a.Key]
	switch lasted := w.lastObservedAt.Sub(s.firstSeen); {
	case !ok || a.Policy == status.PolicyNeverSend:
		return false
	case a.Policy == status.PolicyDelayed:
		return lasted >= w.offlineDelay || lasted >= w.severeDelay && !a.Since.IsZero() && date.Sub(a.Since) >= w.offlineDelay
	default:
		return lasted >= w.severeDelay
	}
}

// isResolved reports whether nothing is left of a family that was told. Another house that is away for a night does not keep it.
func (w *alertTracker) isResolved(family string, t notificationRecord) bool {
	for key, s := range w.episodes {
		if s.family == family && (s.policy != status.PolicyDelayed || t.hasKey(key)) {
			return false
		}
	}
	return w.lastObservedAt.Sub(w.startedAt) >= w.quietPeriod
}

// notification is what one message says.
type notification struct {
	newAlerts []status.Alert
	resolved  []sentAlert
}

// nextNotification returns what a person must hear who was told t, and what they have been told then. alarms are those that concern them.
// Of what they heard from elsewhere nothing is said again, and its end is not said here.
func (w *alertTracker) nextNotification(t, sentElsewhere notificationRecord, alerts []status.Alert, date time.Time) (n notification, updated notificationRecord) {
	alreadySent := t.withAlerts(sentElsewhere.OpenAlerts)
	dueFamilies := map[string]bool{}
	for _, a := range alerts {
		if w.isDue(a, date) && !alreadySent.hasKey(a.Key) && (a.Policy != status.PolicyFollowUp || !alreadySent.hasFamily(a.Family)) {
			dueFamilies[a.Family] = true
		}
	}
	updated = notificationRecord{LastResolved: t.LastResolved}
	for _, m := range t.OpenAlerts {
		switch {
		case w.isResolved(m.Family, t):
			m.ResolvedAt = date.UnixMilli()
			n.resolved = append(n.resolved, m)
		case !w.hasEndedBeforeFamily(m, t):
			updated.OpenAlerts = append(updated.OpenAlerts, m)
		}
	}
	for _, a := range alerts {
		if dueFamilies[a.Family] && a.Policy != status.PolicyNeverSend && !alreadySent.hasKey(a.Key) {
			n.newAlerts = append(n.newAlerts, a)
			updated = updated.withAlerts([]sentAlert{{Key: a.Key, Family: a.Family, Description: a.Description, SentAt: date.UnixMilli(), LocalOnly: a.LocalOnly}})
		}
	}
	if len(n.resolved) > 0 {
		updated.LastResolved = &n.resolved[0]
	}
	return n, updated
}

// hasEndedBeforeFamily reports whether a matter has ended while another of its family goes on: when it comes back, it is news again.
func (w *alertTracker) hasEndedBeforeFamily(m sentAlert, t notificationRecord) bool {
	isActive := func(m sentAlert) bool { _, ok := w.episodes[m.Key]; return ok }
	return !isActive(m) && w.lastObservedAt.Sub(w.startedAt) >= w.quietPeriod &&
		slices.ContainsFunc(t.OpenAlerts, func(o sentAlert) bool { return o.Family == m.Family && isActive(o) })
}
