package dailymail

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/sharing/activity"
	"redhen/appliance/health/mail"
	"redhen/appliance/i18n"
	"redhen/board/clock"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// earliestSendHour is the hour of the user's day from which the email is sent, until midnight.
	earliestSendHour = 18
	// maxListedEntries is the number of entries that one email lists.
	maxListedEntries = 20

	pollInterval = 5 * time.Minute
	retryDelay   = time.Hour // a mail server may lock an account that retries too often
	feedTimeout  = 30 * time.Second
	sendTimeout  = 6 * time.Minute // includes waiting for the circle-wide sending lock, which a failed box may still hold
	leaseName    = "daily-mail"
)

// Run sends the emails that are due until ctx is done. It always returns nil.
func (m *Mailer) Run(ctx context.Context) error {
	for sleep.For(ctx, pollInterval) == nil {
		var circleName string
		var accounts []circlestate.Account
		circlestate.Inspect(m.cfg.CircleState, func(v circlestate.View) {
			if r := v.Roster(); r != nil {
				circleName, accounts = r.Name(), v.Accounts()
			}
		})
		for _, acc := range accounts {
			if err := m.sendIfDue(ctx, circleName, acc.ID); err != nil && ctx.Err() == nil {
				m.cfg.Logger.Debug("daily email postponed", "err", err)
			}
		}
	}
	return nil
}

// dueDay returns the user's current day, and whether that day's email may be sent now. lastDay is
// the day of the previous email. A lastDay far in the future comes from a wrong clock and is ignored.
func dueDay(now time.Time, utcOffset int, lastDay int64) (day int64, isDue bool) {
	const secondsPerDay = 24 * 60 * 60
	local := now.Unix() + int64(utcOffset)
	day = local / secondsPerDay
	return day, now.Unix() >= clock.MinValidUnixTime && local%secondsPerDay >= earliestSendHour*60*60 && (day > lastDay || day < lastDay-2)
}

// pendingEmail is an email that is due.
type pendingEmail struct {
	subscription
	mailServer         mail.Server
	day                int64
	previousSentRecord sentRecord
	entries            []activity.Entry
}

// findDueEmail returns the email that this box must send to the user now, or nil. It writes nothing.
func (m *Mailer) findDueEmail(ctx context.Context, user ident.AccountID) (*pendingEmail, error) {
	sub, err := loadVaultJSON[subscription](m.cfg.Vault, subscriptionVaultName(user))
	if err != nil || sub.EmailAddress == "" {
		return nil, err
	}
	sent, errSent := loadVaultJSON[sentRecord](m.cfg.Vault, sentRecordVaultName(user))
	settings, errSettings := m.cfg.AlertNotifier.MailSettings()
	day, isDue := dueDay(m.cfg.Now(), sub.UTCOffsetSeconds, sent.LastSentDay)
	if err := errors.Join(errSent, errSettings); err != nil || !isDue || settings.Host == "" || !m.cfg.IsLeader(ctx) {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, feedTimeout)
	defer cancel()
	feed, err := m.cfg.ActivityService.Feed(ctx, user)
	entries := slices.DeleteFunc(feed.Unread(), activity.ParseReadMark(sent.ReportedEntriesMark).Covers)
	if len(entries) == 0 {
		return nil, err
	}
	return &pendingEmail{sub, settings.Server, day, sent, entries}, nil
}

// sendIfDue sends the user's email if it is due. It holds a lease (a circle-wide lock) meanwhile.
// Acquiring the lease needs a Raft commit, so a box that is cut off or behind, and wrongly believes
// that it is the leader, sends nothing.
func (m *Mailer) sendIfDue(ctx context.Context, circleName string, user ident.AccountID) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	if err := m.flushSentRecord(ctx, user); err != nil || time.Since(m.lastFailureAtByUser[user]) < retryDelay {
		return err
	}
	if p, err := m.findDueEmail(ctx, user); p == nil {
		return err
	}
	lease, err := m.cfg.Vault.AcquireLease(ctx, leaseName)
	if err != nil {
		return err
	}
	defer lease.Release(ctx) // if the release fails, the lease expires by itself
	p, err := m.findDueEmail(ctx, user)
	if p == nil {
		return err
	}
	tr := cmp.Or(m.cfg.UserLanguage(ctx, user), i18n.ForLanguage(p.Lang), i18n.English())
	if err := m.cfg.SendMail(ctx, p.mailServer, p.compose(tr, circleName, m.cfg.PublicURL(), user)); err != nil {
		m.cfg.Logger.Warn("cannot send daily email", "err", err)
		m.lastFailureAtByUser[user] = time.Now()
		record := p.previousSentRecord
		record.HasLastSendFailed, record.MailServerReply = true, mail.FailureOf(err).Reply
		return saveVaultJSON(ctx, m.cfg.Vault, sentRecordVaultName(user), record)
	}
	m.unsavedSentRecords[user] = sentRecord{LastSentDay: p.day, ReportedEntriesMark: activity.ParseReadMark(p.previousSentRecord.ReportedEntriesMark).WithEntriesSeen(p.entries, m.cfg.Now()).Encode()}
	return m.flushSentRecord(ctx, user)
}

// flushSentRecord writes the record of the user's last email, which so far is only in memory, to
// the vault. It does not if another box has sent the user an email since.
func (m *Mailer) flushSentRecord(ctx context.Context, user ident.AccountID) error {
	record, ok := m.unsavedSentRecords[user]
	if !ok {
		return nil
	}
	stored, err := loadVaultJSON[sentRecord](m.cfg.Vault, sentRecordVaultName(user))
	if isNewer := stored.LastSentDay >= record.LastSentDay && stored.LastSentDay <= record.LastSentDay+2; err == nil && !isNewer {
		err = saveVaultJSON(ctx, m.cfg.Vault, sentRecordVaultName(user), record)
	}
	if err == nil {
		delete(m.unsavedSentRecords, user)
	}
	return err
}

// compose writes the email. The subject holds no text from albums, and the Message-ID is the same at
// every box, so that mailboxes show an email once even if a new leader sends it again.
func (p *pendingEmail) compose(tr *i18n.Translator, circleName, publicURL string, user ident.AccountID) mail.Message {
	baseURL := cmp.Or(publicURL, "http://redhen.local")
	var parts []string
	for _, e := range p.entries[:min(len(p.entries), maxListedEntries)] {
		lines := []string{e.Describe(tr)}
		if e.CommentExcerpt != "" {
			lines = append(lines, tr.Translate("activity.quote", "text", e.CommentExcerpt))
		}
		parts = append(parts, strings.Join(append(lines, baseURL+e.URL()), "\n"))
	}
	if more := len(p.entries) - maxListedEntries; more > 0 {
		parts = append(parts, tr.Translate("activity.mail.more", "n", more)+"\n"+baseURL+"/shared/activity")
	}
	if publicURL == "" {
		parts = append(parts, tr.Translate("activity.mail.local"))
	}
	parts = append(parts, "-- \n"+tr.Translate("activity.mail.footer", "circle", circleName)+"\n"+baseURL+"/shared/email\n")
	id := sha256.Sum256(fmt.Append(nil, "daily-mail ", user, " ", p.day))
	return mail.Message{
		To: p.EmailAddress, SenderName: circleName, Subject: tr.Translate("activity.mail.subject", "circle", circleName, "n", len(p.entries)),
		Text: strings.Join(parts, "\n\n"), ID: fmt.Sprintf("%x", id[:16]),
	}
}
