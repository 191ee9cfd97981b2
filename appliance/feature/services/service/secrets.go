package service

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// MaxSecretsSize limits the secret variables of one service, in bytes.
	MaxSecretsSize = 32 << 10
	// MaxTotalSecretsSize and maxSecretsEntries limit the secrets of all services, including replaced
	// ones. They leave room in the vault for certificates, and let a circle merge carry all secrets over.
	MaxTotalSecretsSize = 384 << 10
	maxSecretsEntries   = 256

	// removedSecretRetention is a day longer than the history of snapshots.
	removedSecretRetention = 8 * 24 * time.Hour
	secretsPrefix          = "service"
)

// Vault stores the secrets of hosted services. [vault.Vault] implements it.
type Vault interface {
	Get(name string) ([]byte, error)
	Put(ctx context.Context, name string, value []byte) error
	Delete(ctx context.Context, name string) error
	Names(parent string) ([]string, error)
	Stat(name string) (at time.Time, size int64, err error)
	WaitUntilSecretShared(ctx context.Context)
	CircleChanged() <-chan struct{}
}

// programSecrets is the vault entry that [circlestate.Program.SecretsID] names.
type programSecrets struct {
	ClientSecret string                 `cbor:"1,keyasint"`
	Variables    map[string]secretValue `cbor:"2,keyasint,omitempty"`
}

type secretValue struct {
	Value string `cbor:"1,keyasint"`
	// RemovedAt is when the program stopped having the variable, in Unix seconds, or zero.
	RemovedAt int64 `cbor:"2,keyasint,omitempty"`
}

func (r Registry) readSecrets(id ident.ShardID, p *circlestate.Program) (s programSecrets, _ error) {
	if p == nil {
		return s, fs.ErrNotExist
	}
	b, err := r.vault.Get(circlestate.ProgramSecretsDir(id) + "/" + p.SecretsID)
	if errors.Is(err, fs.ErrNotExist) {
		return s, &space.CodedError{Cause: errors.Join(space.ErrUnreachable, err), Code: "hosted-secrets-lost"}
	} else if err != nil {
		return s, err
	}
	err = wire.Unmarshal(b, &s)
	return s, err
}

func (s programSecrets) replacer(vars map[string]string) *strings.Replacer {
	pairs := []string{"${REDHEN_CLIENT_SECRET}", s.ClientSecret}
	for name, value := range vars {
		pairs = append(pairs, "${"+name+"}", value)
	}
	return strings.NewReplacer(pairs...)
}

// update adapts the secrets when a program's secrets change from the keys before to the keys after.
func (s *programSecrets) update(before, after []string, values map[string]string) error {
	next := map[string]secretValue{}
	for name, old := range s.Variables {
		if old.RemovedAt = cmp.Or(old.RemovedAt, time.Now().Unix()); time.Since(time.Unix(old.RemovedAt, 0)) < removedSecretRetention {
			next[name] = old
		}
	}
	for _, key := range after {
		value, isNew := values[key]
		old, isStored := s.Variables[key]
		switch {
		case !utf8.ValidString(value) || strings.Contains(value, "\x00"):
			return explainProgramError(&circlestate.ProgramError{Setting: "variable", Value: key})
		case isNew:
			next[key] = secretValue{Value: value}
		case isStored:
			next[key] = secretValue{Value: old.Value}
		case !slices.Contains(before, key): // a program whose secrets are lost can still be changed
			return invalidInput("hosted-secret-missing", "name", key)
		}
	}
	if s.Variables = next; len(wire.MustMarshal(next)) > MaxSecretsSize {
		maps.DeleteFunc(next, func(_ string, v secretValue) bool { return v.RemovedAt != 0 })
	}
	if len(wire.MustMarshal(next)) > MaxSecretsSize {
		return invalidInput("hosted-size")
	}
	return nil
}

// updateHosted changes the settings and the secrets of a service that the user manages.
func (r Registry) updateHosted(ctx context.Context, user ident.AccountID, name string, change func(*circlestate.Service, *programSecrets) error) error {
	var excess []string
	err := r.sites.UpdateSpace(ctx, user, name, func(sp circlestate.Space) (c *circlestate.Command, err error) {
		c, excess, err = r.prepareHostedUpdate(ctx, sp, change)
		return c, err
	})
	if err == nil {
		r.deleteSecrets(ctx, excess)
	}
	return explainNotFound(err)
}

// prepareHostedUpdate applies change to a copy of a service's settings and secrets. If the secrets
// differ, it stores them as a new vault entry, so that both take effect with the returned command.
// The replaced entries in excess no longer fit the vault, and must be deleted once it has.
func (r Registry) prepareHostedUpdate(ctx context.Context, sp circlestate.Space, change func(*circlestate.Service, *programSecrets) error) (_ *circlestate.Command, excess []string, _ error) {
	dir, settings := circlestate.ProgramSecretsDir(sp.ID), *sp.Site.Service
	secrets, err := r.readSecrets(sp.ID, settings.Program)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	before := wire.MustMarshal(secrets)
	if err := change(&settings, &secrets); err != nil {
		return nil, nil, err
	}
	if p := settings.Program; p != nil {
		if !matchesHash(secrets.ClientSecret, settings.ClientSecretHash) {
			secrets.ClientSecret, settings.ClientSecretHash = newSecret()
		}
		if after := wire.MustMarshal(secrets); !bytes.Equal(before, after) {
			if excess, err = r.planRoom(sp, int64(len(after))); err != nil {
				return nil, nil, err
			}
			if p.SecretsID, err = r.storeSecrets(ctx, dir, after); err != nil {
				return nil, nil, err
			}
		}
		if err := p.Check(); err != nil {
			return nil, nil, explainProgramError(err)
		}
	}
	set := circlestate.SetSite{Space: sp.ID, IfVersion: sp.ModifiedAtIndex, Site: *sp.Site}
	set.Site.Service = &settings
	return &circlestate.Command{SetSite: &set}, excess, nil
}

// storeSecrets stores a new vault entry below dir, and returns its ID.
func (r Registry) storeSecrets(ctx context.Context, dir string, value []byte) (string, error) {
	if err := r.sites.CheckCanCommit(); err != nil {
		return "", err
	}
	var id [8]byte
	rand.Read(id[:])
	putCtx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := r.vault.Put(putCtx, dir+"/"+hex.EncodeToString(id[:]), value); err != nil {
		return "", translateStoreError(err)
	}
	waitCtx, cancel := context.WithTimeout(ctx, 3*time.Second) // a box that is offline gets the key later
	defer cancel()
	r.vault.WaitUntilSecretShared(waitCtx)
	return hex.EncodeToString(id[:]), nil
}

func (r Registry) deleteSecrets(ctx context.Context, names []string) {
	for _, name := range names {
		_ = r.vault.Delete(ctx, name) // the next change of secrets, or [Registry.PruneSecrets], tries again
	}
}

// RenewClientSecrets runs until ctx is done. At the circle's leader, it gives a new client secret to
// each hosted service whose secret a theft or a merge has ended. The program then restarts, because
// its environment has changed.
func (r Registry) RenewClientSecrets(ctx context.Context, isLeader func(context.Context) bool, log *slog.Logger) error {
	for {
		changed, retry := r.vault.CircleChanged(), (<-chan time.Time)(nil)
		for _, sp := range r.withEndedClientSecret() {
			changed, retry = nil, time.After(5*time.Second) // a failed attempt may itself change the circle state
			if !isLeader(ctx) {
				break
			}
			if err := r.renewClientSecret(ctx, sp); err != nil && ctx.Err() == nil {
				log.Warn("cannot renew the client secret of a hosted service yet", "service", sp.Name, "err", err)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry:
		}
	}
}

func (r Registry) withEndedClientSecret() (spaces []circlestate.Space) {
	circlestate.Inspect(r.sites.CircleState, func(v circlestate.View) {
		if len(v.SealedValueNames("value/"+secretsPrefix)) > 0 { // most circles need not decode their spaces
			spaces = v.Spaces()
		}
	})
	return slices.DeleteFunc(spaces, func(sp circlestate.Space) bool {
		secrets, err := r.readSecrets(sp.ID, sp.Program())
		return err != nil || matchesHash(secrets.ClientSecret, sp.Site.Service.ClientSecretHash)
	})
}

func (r Registry) renewClientSecret(ctx context.Context, sp circlestate.Space) error {
	c, excess, err := r.prepareHostedUpdate(ctx, sp, func(*circlestate.Service, *programSecrets) error { return nil })
	if err != nil {
		return err
	}
	if err = r.sites.CommitCommand(ctx, *c); err == nil {
		r.deleteSecrets(ctx, excess)
	}
	return err
}
