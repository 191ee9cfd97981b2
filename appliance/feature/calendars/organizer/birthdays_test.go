package organizer_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// birthdayLines returns the birthdays in March 2026.
func (e *testEnv) birthdayLines() (lines []string) {
	from := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	all, _, err := e.Birthdays(e.t.Context(), e.files, from, from.AddDate(0, 1, 0))
	for _, b := range must(all, err) {
		lines = append(lines, fmt.Sprint(b.Date.Day(), " ", b.Contact.Card().Name))
	}
	return lines
}

// bookCountingStore counts the contacts that are listed or opened. Only one file at a time may change.
type bookCountingStore struct {
	*spacetest.Store
	reads *int
}

func (s bookCountingStore) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	entries, err := s.Store.List(ctx, path, from, limit)
	if path == "Contacts/Personal" {
		*s.reads += len(entries)
	}
	return entries, err
}

func (s bookCountingStore) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	*s.reads++
	return s.Store.Open(ctx, c)
}

func TestBirthdays_ReadOnlyChangedContacts(t *testing.T) {
	e, reads := newTestEnv(t), 0
	e.files = space.New(space.Config{Store: bookCountingStore{e.store, &reads}, Account: "robin", Now: e.store.Now})
	for month := 1; month <= 12; month++ {
		e.writeRawFile(fmt.Sprintf("/Contacts/Personal/%d.vcf", month), fmt.Sprintf("BEGIN:VCARD\nVERSION:4.0\nFN:A\nBDAY:--%02d05\nEND:VCARD\n", month))
		reads = 0
		e.birthdayLines()
		assertEqual(t, e.birthdayLines() != nil, month >= 3)
		if month > 1 && reads > 1 {
			t.Errorf("one new contact has caused %d reads", reads)
		}
	}
	assertEqual(t, e.birthdayLines(), []string{"5 A"})
}
