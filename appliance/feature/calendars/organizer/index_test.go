package organizer_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// randomItem returns an event, a contact or neither. Some share a UID, and some are private.
func randomItem(r *rand.Rand, kind organizer.CollectionKind) string {
	uid := fmt.Sprint(r.IntN(12))
	if r.IntN(10) == 0 {
		return "not an item"
	}
	if kind == organizer.KindAddressBook {
		name := []string{"Ann", "ann", "Änne", "Bob 2", "Bob 10", "Zoë"}[r.IntN(6)]
		uid = strings.TrimPrefix(uid, "1")
		number := r.IntN(1000)
		return fmt.Sprintf("BEGIN:VCARD\nVERSION:3.0\nUID:%s\nFN:%s\nTEL:%d\nBDAY:--030%d\nEND:VCARD\n", uid, name, number, number%4)
	}
	line := []string{"CLASS:PRIVATE", "RRULE:FREQ=WEEKLY;COUNT=6", "DURATION:P40D", "LOCATION:Home"}[r.IntN(4)]
	return strings.Replace(eventWithLine(uid, "Event "+uid, line), "202603", fmt.Sprint(202601+r.IntN(5)), 1)
}

func itemInfos(s organizer.Snapshot) (infos []space.Info) {
	for _, it := range s.Items {
		infos = append(infos, it.Info)
	}
	return infos
}

// pollingClient is an app that follows one collection by its sync tokens.
type pollingClient struct {
	folder catalog.NodeID
	token  string
	etags  map[string]string
}

// poll syncs, and compares the result with a snapshot that was made without an index.
func (p *pollingClient) poll(e *testEnv, c organizer.Collection) {
	ctx := e.t.Context()
	got, want := must(e.TakeSnapshot(ctx, c.Files, c)), must(organizer.SnapshotOfLevel5(ctx, c))
	if !reflect.DeepEqual(itemInfos(got), itemInfos(want)) {
		e.t.Errorf("%s has\n%v, want\n%v", c.Path, itemInfos(got), itemInfos(want))
	}
	assertEqual(e.t, got.SyncToken, want.SyncToken)
	changes, deleted, err := e.ChangesSince(ctx, c.Files, c, p.token)
	if p.folder == c.NodeID && !errors.Is(err, organizer.ErrUnknownSyncToken) {
		maps.Copy(p.etags, snapshotETags(must(changes, err)))
		for _, name := range deleted {
			delete(p.etags, name)
		}
		assertEqual(e.t, p.etags, snapshotETags(want))
	}
	*p = pollingClient{c.NodeID, got.SyncToken, snapshotETags(want)}
}

func TestIndex_EqualsRebuildAfterRandomChanges(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if seed >= 2 {
				testtier.LongOnly(t)
			}
			synctest.Test(t, func(t *testing.T) { compareAfterRandomChanges(t, seed) })
		})
	}
}

// compareAfterRandomChanges changes calendars for an even seed, and address books for an odd one.
func compareAfterRandomChanges(t *testing.T, seed uint64) {
	circle, ann, bob := newSharingEnv(t)
	kind := []organizer.CollectionKind{organizer.KindCalendar, organizer.KindAddressBook}[seed%2]
	random := rand.New(rand.NewPCG(seed, 0))
	changes := &spacetest.RandomChanges{
		T:       t,
		Store:   circle.Stores["ann"].(*spacetest.Store),
		Rand:    random,
		Folders: []string{"/" + string(kind) + "/Personal", "/" + string(kind) + "/Work"},
		Names:   []string{"a", "A", "B", "c", "_", "straße", "STRASSE", "strasst", "Ä", "d" + kind.FileExtension(), "e.txt"},
		Props:   []spacetest.Prop{{Name: "colour", Value: "red"}},
		Content: func() string { return randomItem(random, kind) },
	}
	clients := map[string]*pollingClient{}
	for step := 0; step < 150 && !t.Failed(); step++ {
		for range 1 + random.IntN(3) {
			changes.Next()
		}
		own := must(ann.OwnCollections(t.Context(), ann.files, kind))
		if step%7 == 0 {
			access := []organizer.Access{organizer.AccessNone, organizer.AccessView, organizer.AccessEdit}[random.IntN(3)]
			requireErrorIs(t, ann.grantAccess(own[random.IntN(len(own))], bob, access), nil)
		}
		for _, e := range []*testEnv{ann, bob} {
			e.compareWithRebuild(kind, clients)
		}
		if t.Failed() {
			t.Logf("step %d", step)
		}
	}
}

// compareWithRebuild checks all that a user sees of the collections of a kind.
func (e *testEnv) compareWithRebuild(kind organizer.CollectionKind, clients map[string]*pollingClient) {
	rebuilt := &testEnv{Organizer: organizer.New(), t: e.t, files: e.files}
	rebuilt.Circle = e.Circle
	assertEqual(e.t, e.agendaLines(), rebuilt.agendaLines()) // this also merges the conflicts
	assertEqual(e.t, e.contactLines(), rebuilt.contactLines())
	assertEqual(e.t, e.birthdayLines(), rebuilt.birthdayLines())
	for _, c := range must(e.ListCollections(e.t.Context(), e.files, kind)) {
		key := fmt.Sprint(e.files.Account(), c.Name)
		if clients[key] == nil {
			clients[key] = new(pollingClient)
		}
		clients[key].poll(e, c)
	}
}

// readCountingStore counts the entries of the default calendar that are listed.
type readCountingStore struct {
	*spacetest.Store
	reads *int
}

func (s readCountingStore) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	entries, err := s.Store.List(ctx, path, from, limit)
	if path == "Calendars/Personal" {
		*s.reads += len(entries)
	}
	return entries, err
}

func TestIndex_ListsFolderOnlyOnce(t *testing.T) {
	e, reads := newTestEnv(t), 0
	e.files = space.New(space.Config{Store: readCountingStore{e.store, &reads}, Account: "robin", Now: e.store.Now})
	e.runSyncSteps("put:a put:b put:c put:d")
	token := e.calendarSnapshot().SyncToken
	reads = 0
	e.runSyncSteps("put:b delete:c put:e")
	now, deleted, err := e.ChangesSince(t.Context(), e.files, e.defaultCollection(organizer.KindCalendar), token)
	assertEqual(t, len(must(now, err).Items), 2)
	assertEqual(t, deleted, []string{"c"})
	assertEqual(t, len(e.agendaLines()), 4)
	assertEqual(t, reads, 0)
}

// awayStore has no contents while another house is away.
type awayStore struct {
	*spacetest.Store
	empty  *spacetest.Store
	isAway *bool
}

func (s awayStore) Open(ctx context.Context, c manifest.Content) *manifest.Reader {
	if *s.isAway {
		return s.empty.Open(ctx, c)
	}
	return s.Store.Open(ctx, c)
}

func TestIndex_ReadsContentThatArrivesLater(t *testing.T) {
	e, isAway := newTestEnv(t), true
	e.writeRawFile(eventPath, makeEvent("a", strings.Repeat("long ", 4000)))
	empty := spacetest.New(t)
	empty.MakeChunksUnavailable()
	e.files = space.New(space.Config{Store: awayStore{e.store, empty, &isAway}, Account: "robin"})
	from := time.Date(2026, 3, 25, 0, 0, 0, 0, time.UTC)
	agenda := func() organizer.Agenda {
		return must(e.Agenda(t.Context(), e.files, from, from.AddDate(0, 0, 1), time.UTC))
	}
	assertEqual(t, agenda(), organizer.Agenda{IsIncomplete: true})
	isAway = false
	if a := agenda(); a.IsIncomplete || len(a.Occurrences) != 1 {
		t.Errorf("%d events, incomplete: %t", len(a.Occurrences), a.IsIncomplete)
	}
}

func TestContacts_SortsAcrossAddressBooks(t *testing.T) {
	e := newTestEnv(t)
	for path, name := range map[string]string{"A/1": "Zoë", "A/2": "Bob 10", "A/3": "Ann", "B/1": "Bob 2", "B/2": "Ann", "B/3": "Änne"} {
		e.writeRawFile("/Contacts/"+path, "BEGIN:VCARD\nVERSION:3.0\nFN:"+name+"\nEND:VCARD\n")
	}
	all, _, err := e.Contacts(t.Context(), e.files)
	var got []string
	for _, c := range must(all, err) {
		got = append(got, c.Initial()+" "+c.Card().Name+" "+c.AddressBookTitle())
	}
	assertEqual(t, got, []string{"A Ann A", "A Ann B", "A Änne B", "B Bob 2 B", "B Bob 10 A", "Z Zoë A"})
}
