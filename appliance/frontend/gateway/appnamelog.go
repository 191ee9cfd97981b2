package gateway

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"redhen/appliance/account/vault"
	"redhen/provision/ident"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

// appNameWriteInterval limits the writes to the vault if two devices use one app password at
// different names. It is also the timeout of a write.
const appNameWriteInterval = 10 * time.Second

// appNameVault is the part of [vault.Vault] that an appNameLog uses.
type appNameVault interface {
	Get(name string) ([]byte, error)
	Update(ctx context.Context, name string, modify func(old []byte) ([]byte, error)) error
}

// namesByApp maps the ID of an app password to a public name, as in [domain.Settings.HostPort].
type namesByApp map[string]string

// appNameLog records the public name at which each app password was last used, in one vault entry
// per account. It writes only changes, and does so in the background, so requests never wait for
// the circle. It is safe for concurrent use.
type appNameLog struct {
	vault    appNameVault
	accounts func() ([]circlestate.Account, error)
	logger   *slog.Logger
	wake     chan struct{}

	mu      sync.Mutex // guards pending
	pending map[ident.AccountID]namesByApp
}

func newAppNameLog(v appNameVault, accounts func() ([]circlestate.Account, error), logger *slog.Logger) *appNameLog {
	return &appNameLog{vault: v, accounts: accounts, logger: logger, wake: make(chan struct{}, 1), pending: map[ident.AccountID]namesByApp{}}
}

func appNamesVaultEntry(id ident.AccountID) string { return vault.AccountValueName(id, "app-names") }

// decodeNamesByApp never returns nil. A missing or corrupt entry counts as empty.
func decodeNamesByApp(raw []byte) (names namesByApp) {
	if json.Unmarshal(raw, &names) != nil || names == nil {
		return namesByApp{}
	}
	return names
}

// lastUsed returns the names for an account, including those that this box has yet to write.
func (l *appNameLog) lastUsed(id ident.AccountID) (namesByApp, error) {
	pending := l.pendingFor(id) // read first, because a write in between moves entries to the vault
	raw, err := l.vault.Get(appNamesVaultEntry(id))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	names := decodeNamesByApp(raw)
	maps.Copy(names, pending)
	return names, nil
}

func (l *appNameLog) pendingFor(id ident.AccountID) namesByApp {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.pending[id])
}

// record notes that an app password has authenticated a request at a public name.
func (l *appNameLog) record(id ident.AccountID, appPasswordID, hostPort string) {
	if names, _ := l.lastUsed(id); names[appPasswordID] == hostPort {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending[id] == nil {
		l.pending[id] = namesByApp{}
	}
	l.pending[id][appPasswordID] = hostPort
	l.requestWrite()
}

func (l *appNameLog) requestWrite() { sleep.Wake(l.wake) }

// run writes the recorded names to the vault until ctx is done.
func (l *appNameLog) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.wake:
		}
		accounts, err := l.accounts()
		for _, acc := range accounts {
			err = errors.Join(err, l.write(ctx, acc))
		}
		if err != nil {
			l.logger.Debug("cannot record the public names that apps use yet", "err", err)
			l.requestWrite()
		}
		if sleep.For(ctx, appNameWriteInterval) != nil {
			return nil
		}
	}
}

// write stores the pending names of an account, and drops those of revoked app passwords.
func (l *appNameLog) write(ctx context.Context, acc circlestate.Account) error {
	pending := l.pendingFor(acc.ID)
	if len(pending) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, appNameWriteInterval)
	defer cancel()
	err := l.vault.Update(ctx, appNamesVaultEntry(acc.ID), func(old []byte) ([]byte, error) {
		names := decodeNamesByApp(old)
		maps.DeleteFunc(names, func(id, _ string) bool {
			return !slices.ContainsFunc(acc.AppPasswords, func(p circlestate.AppPassword) bool { return p.ID == id })
		})
		maps.Copy(names, pending)
		return json.Marshal(names)
	})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.pending[acc.ID], func(id, name string) bool { return pending[id] == name })
	return nil
}
