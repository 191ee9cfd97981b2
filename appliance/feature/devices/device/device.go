// Package device tracks the phones and computers that use a user's app passwords: when each last
// connected, at which address, and which photos it has uploaded. It also recognises photos that a
// phone uploads again after the user has deleted them, and decides which photos can be deleted from
// a phone. DESIGN.md gives the rules for that.
//
// A photo counts as committed only if the reader finds its write in the space's catalog, so a record
// never vouches for a photo that was lost with a house.
//
// A deleted photo that a phone app uploads again is stored at the requested path, so nothing is lost
// and the app does not retry. It only gets a mark that keeps it out of the timeline. Uploads from
// browsers and other clients are deliberate, and get no mark.
package device

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/manifest"
)

const (
	// After a write to the vault, the next one waits. The pause doubles while changes keep coming.
	minSavePause = 2 * time.Second
	maxSavePause = 2 * time.Minute
	saveTimeout  = 10 * time.Second
	// trashScanInterval is how often the whole trash is read for deleted photos.
	trashScanInterval = 6 * time.Hour
)

// Vault stores small values at every box. [vault.Vault] implements it.
type Vault interface {
	Get(name string) ([]byte, error)
	Update(ctx context.Context, name string, modify func(old []byte) ([]byte, error)) error
}

// Space is the storage of a user's own files. [raftnode.Space] implements it.
type Space interface {
	HasCommitted(context.Context, catalog.NodeID, catalog.WriteID) bool
	StoresFileLocally(context.Context, catalog.NodeID, catalog.WriteID) bool
	IsPendingFrom(catalog.WriteID, catalog.DeviceID) bool
	IsCommittedFrom(catalog.NodeID, catalog.DeviceID) bool
	EarliestUnreplicated() int64
	LastDismissedBacklog() int64
	ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error)
	TrashedContent(catalog.NodeID) (manifest.Content, bool)
	TrashedFolderContents(catalog.NodeID) ([]manifest.Fingerprint, bool)
	EstimatePurge(context.Context, []catalog.NodeID) ([]manifest.Fingerprint, int64, error)
	RewoundFiles(context.Context) ([]catalog.RewoundFile, error)
}

// Config holds the dependencies of a Tracker. All fields but Net and LedgerPath are required.
type Config struct {
	Box             ident.BoxID
	Vault           Vault
	ViewCircleState circlestate.ViewerFunc
	OpenSpace       func(ident.ShardID) Space
	// OpenFiles opens an account's view of the named space.
	OpenFiles   func(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
	FormatLevel func() uint64 // of the circle
	// Net leads to the other boxes, and IsOnline reports whether one of them is reachable.
	Net      transport.Network
	IsOnline func(ident.BoxID) bool
	// BoxAddrs returns the addresses that a box has last announced for itself.
	BoxAddrs func(ident.BoxID) []netip.AddrPort
	// LedgerPath names the file in which this box records failed uploads.
	LedgerPath string
	// IsHouseName reports whether a public host name leads to a single house.
	IsHouseName func(host string) bool
	Now         func() time.Time
	Logger      *slog.Logger
}

// Tracker records what devices do, and stores it while [Tracker.Run] is running. A request waits
// only for the record of its own failure. It is safe for concurrent use.
type Tracker struct {
	cfg    Config
	wake   chan struct{}
	ledger *ledger

	mu           sync.Mutex // guards the maps and the fields of their values, except for trashScan
	users        map[ident.AccountID]*user
	rewoundCache map[ident.ShardID]cachedRewound
	offeredNames map[offeredName]bool // see [OffersName]
}

// user is what this box knows about an account beyond the vault.
type user struct {
	unsaved        accountRecord
	unsavedDeleted []contentHash // oldest first
	changeCount    int           // counts the changes to the two fields above, and is 0 once they are saved
	lastContacts   map[string]record
	trashScan      trashScan
}

// New returns a Tracker, which starts to answer other boxes.
func New(cfg Config) *Tracker {
	t := &Tracker{
		cfg:          cfg,
		wake:         make(chan struct{}, 1),
		ledger:       openLedger(cfg.LedgerPath, cfg.Now),
		users:        map[ident.AccountID]*user{},
		rewoundCache: map[ident.ShardID]cachedRewound{},
		offeredNames: map[offeredName]bool{},
	}
	t.servePeers()
	return t
}

func recordName(id ident.AccountID) string { return vault.AccountValueName(id, "devices") }

// withUser calls fn while it holds the lock.
func (t *Tracker) withUser(id ident.AccountID, fn func(*user)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.users[id] == nil {
		t.users[id] = &user{lastContacts: map[string]record{}}
	}
	fn(t.users[id])
}

// add notes a change to an account's record, and newly deleted photos.
func (t *Tracker) add(id ident.AccountID, change accountRecord, deleted ...contentHash) {
	t.withUser(id, func(u *user) {
		u.unsaved, u.unsavedDeleted = u.unsaved.merge(change), appendHashes(u.unsavedDeleted, deleted)
		for device, r := range u.unsaved.Devices {
			if len(r.Photos) > maxPhotos { // the oldest is the most likely to be committed
				r.Photos = slices.Delete(r.Photos, maxPhotos-1, len(r.Photos)-1)
				u.unsaved.Devices[device] = r
			}
		}
		u.changeCount++
	})
	sleep.Wake(t.wake)
}

func (t *Tracker) addToDevice(id ident.AccountID, device string, r record) {
	t.add(id, accountRecord{Devices: map[string]record{device: r}})
}

// read returns a value of the vault, or nil if there is none.
func (t *Tracker) read(name string) ([]byte, error) {
	raw, err := t.cfg.Vault.Get(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return raw, err
}

// load returns an account's record, including what this box has yet to save.
func (t *Tracker) load(id ident.AccountID) (accountRecord, error) {
	var unsaved accountRecord // read first, because a save in between moves it to the vault
	t.withUser(id, func(u *user) { unsaved = u.unsaved })
	raw, err := t.read(recordName(id))
	return decodeAccountRecord(raw).merge(unsaved), err
}

func (t *Tracker) account(id ident.AccountID) (acc circlestate.Account, err error) {
	err = t.cfg.ViewCircleState(func(v circlestate.View) error {
		acc, _ = v.Account(id)
		return nil
	})
	return acc, err
}

// isConnected reports whether a device may still have its app password. The entry for
// [FormerDevices] counts as connected.
func (t *Tracker) isConnected(id ident.AccountID, device string) bool {
	acc, err := t.account(id)
	return err != nil || !acc.IsRemoved && (hasDevice(acc, device) || device == FormerDevices(id))
}

func (t *Tracker) accounts() []circlestate.Account {
	return circlestate.Read(t.cfg.ViewCircleState, func(v circlestate.View) []circlestate.Account {
		return slices.DeleteFunc(v.Accounts(), func(a circlestate.Account) bool { return a.IsRemoved })
	})
}

// Run saves the changes until ctx is done. It always returns nil.
func (t *Tracker) Run(ctx context.Context) error {
	scan := time.NewTicker(trashScanInterval)
	defer scan.Stop()
	defer t.saveLedger(true)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-scan.C:
			t.scanAllTrash(ctx)
			t.rememberOldRewinds(ctx)
			for _, acc := range t.accounts() {
				t.keepFormerProblems(acc)
			}
			t.ledger.prune(t.cfg.Now(), t.isConnected)
		case <-t.wake:
		}
		for pause := minSavePause; t.saveAll(ctx); pause = min(2*pause, maxSavePause) {
			select {
			case <-ctx.Done():
				return nil
			case <-time.After(pause):
			}
		}
	}
}

// saveAll saves the changes to all accounts, and reports whether there were any.
func (t *Tracker) saveAll(ctx context.Context) (hadChanges bool) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	hadChanges = t.saveLedger(false)
	for _, acc := range t.accounts() {
		var changes accountRecord
		var deleted []contentHash
		var count int
		if t.withUser(acc.ID, func(u *user) { changes, deleted, count = u.unsaved, u.unsavedDeleted, u.changeCount }); count == 0 {
			continue
		}
		hadChanges = true
		err := errors.Join(t.saveConversions(ctx, acc), t.saveRecord(ctx, acc, changes), t.saveDeleted(ctx, acc.ID, deleted))
		if err != nil {
			t.cfg.Logger.Debug("cannot save the status of devices yet", "err", err)
			continue
		}
		t.withUser(acc.ID, func(u *user) {
			if u.changeCount == count { // otherwise all changes are merged again next time
				u.unsaved, u.unsavedDeleted, u.changeCount = accountRecord{}, nil, 0
			}
		})
	}
	return hadChanges
}

// saveRecord merges changes into an account's record, and drops the devices that were disconnected.
func (t *Tracker) saveRecord(ctx context.Context, acc circlestate.Account, changes accountRecord) error {
	if len(changes.Devices) == 0 && changes.ReuploadedAt == 0 && changes.ReviewedAt == 0 {
		return nil
	}
	return t.cfg.Vault.Update(ctx, recordName(acc.ID), func(old []byte) ([]byte, error) {
		all := decodeAccountRecord(old).merge(changes)
		acc, err := t.account(acc.ID) // read after old, so that it has every device that old has
		if err != nil {
			return nil, err
		}
		for id, r := range all.Devices {
			if hasDevice(acc, id) {
				continue
			}
			if t.checksConversions() {
				all.UncheckedUploadAt = max(all.UncheckedUploadAt, r.lastUncheckedUpload())
			}
			delete(all.Devices, id)
		}
		for id, r := range all.Devices {
			r.Photos = selectPhotos(r.Photos, t.commitCheck(ctx, acc.PersonalSpace))
			all.Devices[id] = r
		}
		return json.Marshal(all)
	})
}

func (t *Tracker) commitCheck(ctx context.Context, id ident.ShardID) func(photo) bool {
	return func(p photo) bool { return t.cfg.OpenSpace(id).HasCommitted(ctx, p.Node, p.Version) }
}
