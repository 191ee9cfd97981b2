package audit

import (
	"context"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// EventPrefix starts the type of each event that this package logs. The rest is a [Kind].
	EventPrefix = "socket-"
	// MaxEvents is the number of these events from which the event log takes only those that are new
	// for a user, so that they cannot displace the rest of the log. A [LostDevice] is always logged,
	// because the keeper was told so, and had to enter their password for it.
	MaxEvents = circlestate.MaxEvents / 10

	readReportInterval = 24 * time.Hour     // between two events or emails about the same kind of read
	mailInterval       = 15 * time.Minute   // between two attempts; a mail server may lock out a hasty client
	maxAge             = 7 * 24 * time.Hour // of an unsent email, and of a record for an unknown account
	retryInterval      = 30 * time.Second
	stepTimeout        = time.Minute
)

// Run delivers the records until ctx is done, and then returns nil.
func (l *Log) Run(ctx context.Context) error {
	for {
		var retry <-chan time.Time
		for key, r := range l.records() {
			if r.isPending() && l.deliver(ctx, key, r).isPending() {
				retry = time.After(retryInterval)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
		case <-retry:
		}
	}
}

// deliver attempts the remaining steps of a record, and returns the record as it is afterwards.
func (l *Log) deliver(ctx context.Context, key string, before record) record {
	var user circlestate.Account
	if err := l.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		user, _ = v.Account(before.User)
		return nil
	}); err != nil || user.ID == "" && l.isRecent(before.Notice.Last, maxAge) { // after a start, the box may not have applied the account yet
		return before
	}
	fails := func(step func(context.Context) error) bool {
		ctx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		err := step(ctx)
		if err != nil {
			l.cfg.Logger.Debug("cannot deliver an audit record yet", "err", err)
		}
		return err != nil
	}
	r, isActive := before, user.ID != "" && !user.IsRemoved
	if r.NeedsMail && isActive && !l.isRecent(r.LastMailAt, mailInterval) {
		r.LastMailAt = l.cfg.Now()
		r.NeedsMail = fails(func(ctx context.Context) error { return l.sendMail(ctx, r) }) && l.isRecent(r.Notice.Last, maxAge)
	}
	r.NeedsMail = r.NeedsMail && isActive
	r.NeedsStore = r.NeedsStore && isActive && fails(func(ctx context.Context) error { return l.Dismiss(ctx, r.User, time.Time{}) }) // stores without dismissing
	r.NeedsEvent = r.NeedsEvent && user.ID != "" && fails(func(ctx context.Context) error { return l.logEvent(ctx, user.LoginName, r.Notice) })
	return l.finish(key, before, r)
}

// finish saves the outcome of a delivery. A record that has grown meanwhile is delivered again.
func (l *Log) finish(key string, before, after record) record {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := l.outbox[key]; !reflect.DeepEqual(now.Notice, before.Notice) {
		now.LastMailAt, now.NeedsMail = after.LastMailAt, after.NeedsMail || !now.Notice.Kind.isRead()
		after = now
	}
	if l.outbox[key] = after; l.isUnsaved || !reflect.DeepEqual(before, after) {
		l.save()
	}
	return after
}

func (l *Log) sendMail(ctx context.Context, r record) error {
	return l.cfg.SendMail(ctx, r.User, func(tr *i18n.Translator) (subject, text string) {
		heading := r.Notice.Heading(tr)
		return heading, heading + "\n\n" + r.Notice.Details(tr, l.cfg.Now()) + "\n\n" + tr.Translate("audit.mail")
	})
}

// logEvent adds a notice to the event log. All users can read that, so the event has no subjects,
// except for the keeper who has disconnected a lost device.
func (l *Log) logEvent(ctx context.Context, login string, n Notice) error {
	place := l.place()
	e := circlestate.Event{Type: EventPrefix + string(n.Kind), Attrs: map[string]string{
		"name": login, "box": place.Box, "house": place.House, "since": strconv.FormatInt(n.Last.UnixMilli(), 10),
	}}
	if n.Kind == LostDevice && len(n.Subjects) > 0 {
		e.Attrs["by"] = n.Subjects[len(n.Subjects)-1]
	}
	var isRedundant bool
	err := l.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
		isRedundant = l.isRedundant(e, n.Kind, v.Events(circlestate.MaxEvents))
		return nil
	})
	if err != nil || isRedundant {
		return err
	}
	out, err := l.cfg.RaftNode.ProposeCommand(ctx, circlestate.Command{LogEvent: &e})
	if err == nil && out.Code != circlestate.Done {
		err = fmt.Errorf("log audit event: %s", out.Code)
	}
	return err
}

// isRedundant reports whether the event log already says enough about e.
func (l *Log) isRedundant(e circlestate.Event, kind Kind, eventLog []circlestate.Event) bool {
	count, hasSimilar := 0, false
	for _, old := range eventLog {
		if strings.HasPrefix(old.Type, EventPrefix) {
			count++
		}
		if old.Type != e.Type || old.Attrs["name"] != e.Attrs["name"] || old.Attrs["box"] != e.Attrs["box"] {
			continue
		}
		if hasSimilar = true; old.Attrs["since"] == e.Attrs["since"] || kind.isRead() && l.isRecent(time.UnixMilli(old.Time), readReportInterval) {
			return true
		}
	}
	return hasSimilar && count >= MaxEvents && kind != LostDevice
}
