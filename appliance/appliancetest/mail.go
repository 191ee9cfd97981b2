package appliancetest

import (
	"context"
	"slices"
	"sync"
	"time"

	"redhen/appliance/health/mail"
)

// AlertHour is the duration that the alerter treats as one hour in these tests. Simulating a full
// day of complete boxes would take minutes. Package alert is tested with real hours.
const AlertHour = 12 * time.Second

// ErrMailServerDown is the reply of a server that is shutting down (RFC 5321, section 3.8).
var ErrMailServerDown = mail.Failure{Reason: mail.ErrMessageRefused, Reply: "421 <smtp.example.org> Service not available"}

// FakeMailServer records the emails that the boxes of a test send.
type FakeMailServer struct {
	mu     sync.Mutex
	isDown bool
	emails []mail.Message
}

// Send is the function for Config.SendMail.
func (m *FakeMailServer) Send(_ context.Context, _ mail.Server, l mail.Message) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isDown {
		return ErrMailServerDown
	}
	m.emails = append(m.emails, l)
	return nil
}

// SetDown decides whether the server refuses all emails.
func (m *FakeMailServer) SetDown(down bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isDown = down
}

// EmailsTo returns the emails for LOGIN@example.org, oldest first.
func (m *FakeMailServer) EmailsTo(login string) []mail.Message {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.emails), func(l mail.Message) bool { return l.To != login+"@example.org" })
}
