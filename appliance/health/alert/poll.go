package alert

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

// recipient is a user who can be notified, by email or in an app.
type recipient struct {
	User
	contact UserContact
}

// sendFailure records when sending mail to a user first failed and when it was last attempted.
type sendFailure struct{ firstFailedAt, lastAttemptAt time.Time }

// poll observes the current alerts and sends all notifications that are due.
func (a *Notifier) poll(ctx context.Context) error {
	circle, err := a.cfg.LoadCircle()
	if err != nil {
		return err
	}
	recipients, err := a.listRecipients(circle)
	if err != nil || len(recipients) == 0 {
		a.tracker = alertTracker{}
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	snapshot, err := a.cfg.ObserveStatus(ctx, a.delays.pollInterval/2)
	if err != nil {
		return err
	}
	r := &pollRound{Notifier: a, circle: circle, snapshot: snapshot, byLanguage: map[*i18n.Translator]localizedStatus{}}
	a.tracker.alertDelays = a.delays
	a.tracker.observe(r.statusInLanguage(i18n.English()).alerts, time.Now())
	leader := a.cfg.CircleLeader(ctx)
	switch {
	case leader != "":
		a.leaderlessSince = time.Time{}
	case a.leaderlessSince.IsZero():
		a.leaderlessSince = time.Now()
	}
	sendsForCircle := a.sendsForWholeCircle(leader, circle, r.statusInLanguage(i18n.English()).report)
	if leader != "" && !sendsForCircle {
		clear(a.unsavedRecords) // another box sends the alerts and relies on the replicated records, so drop those that this box could not store
	}
	for _, p := range recipients {
		if p.IsLocalKeeper {
			err = errors.Join(err, r.notifyLocalKeeper(ctx, p))
		}
		if sendsForCircle {
			err = errors.Join(err, r.notifyForCircle(ctx, p))
		}
	}
	return err
}

// listRecipients returns the users who have an email address or a connected app.
func (a *Notifier) listRecipients(c CircleInfo) (list []recipient, err error) {
	for _, p := range c.Users {
		address, err := a.Contact(p.ID)
		if err != nil {
			return nil, err
		}
		if address.EmailAddress != "" || p.HasConnectedApps {
			list = append(list, recipient{p, address})
		}
	}
	return list, nil
}

// sendsForWholeCircle reports whether this box is the one that sends notifications on behalf of the
// whole circle. Normally that is the Raft leader of the circle state. If the leader runs a release
// that cannot send notifications, it is the reachable up-to-date box with the lowest ID.
func (a *Notifier) sendsForWholeCircle(leader ident.BoxID, c CircleInfo, r status.Report) bool {
	if !slices.Contains(c.OutdatedBoxes, leader) || leader == a.cfg.Box {
		return leader == a.cfg.Box
	}
	hasPrecedence := func(b status.Box) bool {
		return b.ID < a.cfg.Box && b.Connection.Kind != status.ConnOffline && !slices.Contains(c.OutdatedBoxes, b.ID)
	}
	return !slices.ContainsFunc(r.Houses, func(h status.House) bool { return slices.ContainsFunc(h.Boxes, hasPrecedence) })
}

// pollRound holds the state of one call to poll. It caches the status report and the alerts for
// each language in which they were rendered.
type pollRound struct {
	*Notifier
	circle     CircleInfo
	snapshot   StatusSnapshot
	byLanguage map[*i18n.Translator]localizedStatus
}

// localizedStatus holds the status report and the alerts of one poll, rendered in one language.
type localizedStatus struct {
	translator *i18n.Translator
	report     status.Report
	alerts     []status.Alert
}

func (r *pollRound) statusInLanguage(translator *i18n.Translator) localizedStatus {
	t, ok := r.byLanguage[translator]
	if !ok {
		t.translator = translator
		t.report, t.alerts = r.snapshot.ReportAndAlerts(translator)
		r.byLanguage[translator] = t
	}
	return t
}

// notifyForCircle notifies a user of the alerts that every box of the circle can detect. It records
// what it sent in the vault, the circle's replicated store of secrets.
func (r *pollRound) notifyForCircle(ctx context.Context, p recipient) error {
	var stored notificationRecord
	if err := r.loadFromVault(recordVaultKey(p.ID), &stored); err != nil {
		return err
	}
	before, ok := r.unsavedRecords[p.ID]
	if !ok {
		before = stored
	}
	updated, err := r.notifyUser(ctx, p, before, r.localRecordFor(p.ID), func(al status.Alert) bool { return !al.LocalOnly && al.AppliesTo(p.Login, p.IsKeeper) })
	if !reflect.DeepEqual(updated, stored) {
		r.unsavedRecords[p.ID] = updated
		if err := r.saveToVault(ctx, recordVaultKey(p.ID), updated); err != nil {
			return err
		}
	}
	delete(r.unsavedRecords, p.ID)
	return err
}

// notifyLocalKeeper notifies this box's keeper of the alerts that no other box can send. Normally
// these are the alerts that only this box can detect, and the circle's Raft leader sends all
// others. While the circle has no leader, this method also sends immediate alerts, and after an
// hour all alerts.
func (r *pollRound) notifyLocalKeeper(ctx context.Context, p recipient) error {
	var shared notificationRecord
	if err := r.loadFromVault(recordVaultKey(p.ID), &shared); err != nil {
		return err
	}
	stored := r.localRecordFor(p.ID)
	before := stored
	if r.leaderlessSince.IsZero() {
		before = r.moveLocalAlertsToVault(ctx, p.ID, stored, shared)
		shared = shared.withAlerts(stored.OpenAlerts)
	}
	leaderless := !r.leaderlessSince.IsZero() && time.Since(r.leaderlessSince) >= r.delays.severeFaultDelay
	updated, err := r.notifyUser(ctx, p, before, shared, func(al status.Alert) bool {
		return al.LocalOnly || leaderless || al.Policy == status.PolicyImmediate && !r.leaderlessSince.IsZero()
	})
	if !reflect.DeepEqual(updated, stored) {
		err = errors.Join(err, r.saveLocalRecord(p.ID, updated))
	}
	return err
}

// moveLocalAlertsToVault hands over the circle-wide alerts that this box sent to user while the
// circle had no Raft leader. It moves them from local, this box's own record of sent alerts, to
// shared, the record in the replicated vault. It returns what remains of local, which is the alerts
// whose resolution this box must still report.
func (r *pollRound) moveLocalAlertsToVault(ctx context.Context, user ident.AccountID, local, shared notificationRecord) notificationRecord {
	circleWide := slices.DeleteFunc(slices.Clone(local.OpenAlerts), func(m sentAlert) bool { return m.LocalOnly })
	shared.RemindedAt = max(shared.RemindedAt, local.RemindedAt)
	if len(circleWide) == 0 || r.saveToVault(ctx, recordVaultKey(user), shared.withAlerts(circleWide)) != nil {
		return local
	}
	local.OpenAlerts = slices.DeleteFunc(slices.Clone(local.OpenAlerts), func(m sentAlert) bool { return !m.LocalOnly })
	return local
}

// notifyUser sends the user p the alerts that are new or resolved, and returns the updated record
// of what the user has been sent. before is the previous record. It skips the alerts that the
// record sentElsewhere lists as already sent, and those for which concerns returns false.
func (r *pollRound) notifyUser(ctx context.Context, p recipient, before, sentElsewhere notificationRecord, concerns func(status.Alert) bool) (notificationRecord, error) {
	next := func(t localizedStatus) (notification, notificationRecord) {
		relevant := slices.DeleteFunc(slices.Clone(t.alerts), func(al status.Alert) bool { return !concerns(al) })
		relevant = relevant[:min(len(relevant), maxAlertsPerUser)]
		n, updated := r.tracker.nextNotification(before, sentElsewhere, relevant, r.cfg.Now())
		relevant = slices.DeleteFunc(relevant, func(al status.Alert) bool { return r.isRemindedByOtherBox(t.report, al) })
		if n.reminders = r.dueReminders(p.ID, before, relevant); len(n.reminders) > 0 {
			updated.RemindedAt = r.cfg.Now().UnixMilli()
		}
		return n, updated
	}
	if n, updated := next(r.statusInLanguage(i18n.English())); len(n.newAlerts)+len(n.reminders)+len(n.resolvedAlerts) == 0 {
		return updated, nil
	}
	t := r.statusInLanguage(cmp.Or(r.cfg.UserLanguage(ctx, p.ID), i18n.ForLanguage(p.contact.Lang), i18n.English()))
	n, updated := next(t)
	mailCfg, err := r.MailSettings()
	if err != nil {
		return before, err
	}
	if p.contact.EmailAddress == "" || mailCfg.Host == "" {
		r.recordReminders(p.ID, n)
		return updated, nil // no email can be sent, so the user sees the alerts only in an app
	}
	f, failing := r.sendFailures[p.ID]
	if failing && time.Since(f.lastAttemptAt) < r.delays.resolveDelay {
		return before, nil // back off: a mail server may lock an account that retries too often
	}
	if err = r.cfg.SendMail(ctx, mailCfg.Server, r.composeMessage(t, p, n)); err == nil {
		delete(r.sendFailures, p.ID)
		r.recordReminders(p.ID, n)
		return updated, nil
	}
	r.cfg.Logger.Warn("cannot send alert mail", "err", err)
	if !failing || before.MailFailure == "" && time.Since(f.lastAttemptAt) > r.delays.severeFaultDelay {
		f.firstFailedAt = time.Now()
	}
	r.sendFailures[p.ID] = sendFailure{f.firstFailedAt, time.Now()}
	if failure := mail.FailureOf(err); failure.Reason != "" && time.Since(f.firstFailedAt) >= r.delays.severeFaultDelay {
		before = before.withMailFailure(failure, r.circle)
	}
	return before, err
}
