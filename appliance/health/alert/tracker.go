package alert

import (
	"maps"
	"slices"
	"time"

	"redhen/appliance/health/status"
)

// alertDelays holds the durations that determine when users are notified.
type alertDelays struct {
	pollInterval time.Duration // the time between two polls
	// severeFaultDelay is how long a severe fault must last before it is reported.
	severeFaultDelay time.Duration
	// houseOfflineDelay is how long a house must be offline before it is reported.
	houseOfflineDelay time.Duration
	resolveDelay      time.Duration // an alert that recurs within this time does not count as resolved
	reminderInterval  time.Duration // how often an open alert is sent again
}

func newAlertDelays(hour time.Duration) alertDelays {
	return alertDelays{pollInterval: max(hour/60, time.Second), severeFaultDelay: hour, houseOfflineDelay: 24 * hour, resolveDelay: hour / 4, reminderInterval: 7 * 24 * hour}
}

// alertTracker tracks how long this box has observed each alert. It measures durations on the
// monotonic clock, so setting the system clock does not affect it. It performs no I/O and takes the
// time as an argument.
type alertTracker struct {
	alertDelays
	startedAt, lastObservedAt time.Time
	episodesByAlertKey        map[string]alertEpisode // indexed by alert key
}

// alertEpisode is an alert that is active or was active a short time ago.
type alertEpisode struct {
	firstSeen, lastSeen time.Time
	alertGroup          string
	policy              status.AlertPolicy
}

// observe records the alerts that are active at now, and forgets those that have been inactive for
// resolveDelay.
func (at *alertTracker) observe(alerts []status.Alert, now time.Time) {
	if at.episodesByAlertKey == nil {
		at.startedAt, at.episodesByAlertKey = now, map[string]alertEpisode{}
	}
	at.lastObservedAt = now
	for _, a := range alerts {
		s, ok := at.episodesByAlertKey[a.Key]
		if !ok {
			s = alertEpisode{firstSeen: now, alertGroup: a.GroupKey, policy: a.Policy}
		}
		s.lastSeen = now
		at.episodesByAlertKey[a.Key] = s
	}
	maps.DeleteFunc(at.episodesByAlertKey, func(_ string, s alertEpisode) bool { return now.Sub(s.lastSeen) >= at.resolveDelay })
}

// isDue reports whether an alert has lasted long enough to be sent. date is the current wall-clock
// time.
//
// Durations normally count from when this process first saw the alert. So that a restart does not
// begin the long wait for an offline house again, such an alert is also due once a.Since, the start
// of the outage, is houseOfflineDelay before date and this process has seen the outage for
// severeFaultDelay.
func (at *alertTracker) isDue(a status.Alert, date time.Time) bool {
	s, ok := at.episodesByAlertKey[a.Key]
	switch lasted := at.lastObservedAt.Sub(s.firstSeen); {
	case !ok || a.Policy == status.PolicyNeverSend:
		return false
	case a.Policy == status.PolicyImmediate:
		return true
	case a.Policy == status.PolicyLongDelay:
		return lasted >= at.houseOfflineDelay || lasted >= at.severeFaultDelay && !a.Since.IsZero() && date.Sub(a.Since) >= at.houseOfflineDelay
	default:
		return lasted >= at.severeFaultDelay
	}
}

// isGroupResolved reports whether all alerts in the alert group named family have ended, so that
// the user can be told. t records the alerts that the user was sent. An alert about an offline
// house counts only if it is in t, so a brief, unreported outage of another house does not delay
// the resolution.
func (at *alertTracker) isGroupResolved(family string, t notificationRecord) bool {
	for key, s := range at.episodesByAlertKey {
		if s.alertGroup == family && (s.policy != status.PolicyLongDelay || t.hasAlertKey(key)) {
			return false
		}
	}
	return at.lastObservedAt.Sub(at.startedAt) >= at.resolveDelay
}

// notification is the content of one message: the new, the repeated and the resolved alerts.
type notification struct {
	newAlerts      []status.Alert
	reminders      []status.Alert
	resolvedAlerts []sentAlert
}

// nextNotification returns the notification that is due for a user, and the record of sent alerts
// as it will be after that notification. t is the user's current record, alerts are the active
// alerts that concern the user, and date is the current wall-clock time.
//
// sentElsewhere is a second record of alerts that the user was sent. Those are not sent again, and
// their resolution is not reported here.
func (at *alertTracker) nextNotification(t, sentElsewhere notificationRecord, alerts []status.Alert, date time.Time) (n notification, updated notificationRecord) {
	alreadySent := t.withAlerts(sentElsewhere.OpenAlerts)
	dueFamilies := map[string]bool{}
	for _, a := range alerts {
		if at.isDue(a, date) && !alreadySent.hasAlertKey(a.Key) && (a.Policy != status.PolicyFollowUp || !alreadySent.hasAlertGroup(a.GroupKey)) {
			dueFamilies[a.GroupKey] = true
		}
	}
	updated = notificationRecord{LastResolved: t.LastResolved, RemindedAt: t.RemindedAt}
	for _, m := range t.OpenAlerts {
		switch {
		case at.isGroupResolved(m.AlertGroup, t):
			m.ResolvedAt = date.UnixMilli()
			n.resolvedAlerts = append(n.resolvedAlerts, m)
		case !at.hasEndedBeforeGroup(m, t):
			updated.OpenAlerts = append(updated.OpenAlerts, m)
		}
	}
	for _, a := range alerts {
		if dueFamilies[a.GroupKey] && a.Policy != status.PolicyNeverSend && !alreadySent.hasAlertKey(a.Key) {
			n.newAlerts = append(n.newAlerts, a)
			updated = updated.withAlerts([]sentAlert{{Key: a.Key, AlertGroup: a.GroupKey, Description: a.Description, SentAt: date.UnixMilli(), LocalOnly: a.LocalOnly}})
		}
	}
	if len(n.resolvedAlerts) > 0 {
		updated.LastResolved = &n.resolvedAlerts[0]
	}
	return n, updated
}

// hasEndedBeforeGroup reports whether the alert m has ended while another alert of the same group
// is still active. Only alerts in t, the record of what the user was sent, count. The caller then
// drops m from the record, so that m is sent again if it recurs.
func (at *alertTracker) hasEndedBeforeGroup(m sentAlert, t notificationRecord) bool {
	isActive := func(m sentAlert) bool { _, ok := at.episodesByAlertKey[m.Key]; return ok }
	return !isActive(m) && at.lastObservedAt.Sub(at.startedAt) >= at.resolveDelay &&
		slices.ContainsFunc(t.OpenAlerts, func(o sentAlert) bool { return o.AlertGroup == m.AlertGroup && isActive(o) })
}
