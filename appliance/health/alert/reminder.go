package alert

import (
	"slices"
	"time"

	"redhen/appliance/health/status"
	"redhen/provision/ident"
)

// A user is reminded of the alerts that are still open once a week, in one message. The date of the
// last reminder is part of the user's record, so a restart or a new leader changes nothing.

// reminderKey identifies an alert of which a user was reminded.
type reminderKey struct {
	user  ident.AccountID
	alert string
}

// dueReminders returns the alerts of which the user must be reminded now, or none. record lists
// what the user has been sent, and alerts are the active alerts that concern the user.
//
// A date that is a week ahead counts like one that is a week old, so a clock that was set back does
// not stop the reminders. Whatever the clocks say, one run of a box sends at most one a week.
func (r *pollRound) dueReminders(user ident.AccountID, record notificationRecord, alerts []status.Alert) (open []status.Alert) {
	now, isDue := r.cfg.Now(), false
	isOld := func(millis int64) bool { return now.Sub(time.UnixMilli(millis)).Abs() >= r.delays.reminderInterval }
	for _, a := range alerts {
		i := slices.IndexFunc(record.OpenAlerts, func(m sentAlert) bool { return m.Key == a.Key })
		if i < 0 || a.NeedsNoAction || !r.tracker.isDue(a, now) {
			continue
		}
		open = append(open, a)
		last, known := r.remindedAt[reminderKey{user, a.Key}]
		isDue = isDue || isOld(record.OpenAlerts[i].SentAt) && (!known || time.Since(last) >= r.delays.reminderInterval)
	}
	if !isDue || !isOld(record.RemindedAt) && record.RemindedAt != 0 {
		return nil
	}
	return open
}

// recordReminders notes that the user has been sent the reminders in n.
func (a *Notifier) recordReminders(user ident.AccountID, n notification) {
	for _, al := range n.reminders {
		a.remindedAt[reminderKey{user, al.Key}] = time.Now()
	}
}

// isRemindedByOtherBox reports whether, in a circle without a leader, the keeper of this box gets
// the reminder of a circle-wide alert from another of their boxes.
func (r *pollRound) isRemindedByOtherBox(report status.Report, a status.Alert) bool {
	return !a.LocalOnly && !r.leaderlessSince.IsZero() && slices.ContainsFunc(r.circle.LocalKeeperBoxes, func(id ident.BoxID) bool {
		return id < r.cfg.Box && report.BoxByID(id).Connection.Kind != status.ConnOffline
	})
}

// LastReminder returns when a user was last reminded of open alerts, in Unix milliseconds, or zero.
// The user's apps show the faults as new notifications whenever the result changes.
func (a *Notifier) LastReminder(user ident.AccountID) int64 {
	var shared notificationRecord
	_ = a.loadFromVault(recordVaultKey(user), &shared) // on error, only the local record counts
	return max(shared.RemindedAt, a.localRecordFor(user).RemindedAt)
}
