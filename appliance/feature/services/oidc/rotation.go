package oidc

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"redhen/provision/ident"
	"redhen/provision/wire"
)

// A public client may use each refresh token once (RFC 9700 §4.14.2). To notice a second use, the
// boxes remember the newest used token of each login, in memory and in one value of the vault. A
// refresh does not depend on storing that value, so it also works without a majority of houses.

const (
	// RefreshReuseInterval is how long a public client may repeat a refresh, for example from two tabs.
	RefreshReuseInterval = 10 * time.Second

	rotationVaultName    = "oidc/rotation"
	rotationWriteTimeout = 2 * time.Second
	// The newest uses are remembered. That many fit into a value of the vault.
	maxUsesPerUser, maxUses = 64, 1500
)

// tokenUse is the first use of a refresh token.
type tokenUse struct {
	User       ident.AccountID `cbor:"1,keyasint"`
	Login      uint32          `cbor:"2,keyasint"`
	Generation uint32          `cbor:"3,keyasint"`
	At         int64           `cbor:"4,keyasint"` // Unix time in seconds
}

func (u tokenUse) isSameLogin(o tokenUse) bool { return u.User == o.User && u.Login == o.Login }

// rotationLog holds the uses that this box knows.
type rotationLog struct {
	writes *rate.Limiter // keeps a client that refreshes in a loop from wearing out the disks

	mu   sync.Mutex
	uses []tokenUse
}

// rotate records the use of a refresh token, and reports whether that use is allowed.
func (p *Provider) rotate(ctx context.Context, use tokenUse) bool {
	stored, _ := p.cfg.Vault.Get(rotationVaultName) // on error, this box's memory decides
	uses, isAllowed := p.rotations.record(stored, use)
	if !isAllowed || !p.rotations.writes.Allow() {
		return isAllowed
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), rotationWriteTimeout)
	defer cancel()
	err := p.cfg.Vault.Update(ctx, rotationVaultName, func(old []byte) ([]byte, error) { return wire.Marshal(mergeUses(old, uses, use.At)) })
	if err != nil {
		p.cfg.Logger.Debug("cannot share the use of a refresh token yet", "err", err) // the next write includes it
	}
	return true
}

func (l *rotationLog) record(stored []byte, use tokenUse) (uses []tokenUse, isAllowed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.uses = mergeUses(stored, append([]tokenUse{use}, l.uses...), use.At)
	i := slices.IndexFunc(l.uses, use.isSameLogin)
	return l.uses, i < 0 || l.uses[i].Generation == use.Generation && time.Duration(use.At-l.uses[i].At)*time.Second <= RefreshReuseInterval
}

// mergeUses returns the first use of the newest token of each login, from an encoded and a decoded
// list. It leaves out expired tokens, and the oldest uses beyond the limits.
func mergeUses(stored []byte, known []tokenUse, now int64) []tokenUse {
	var uses []tokenUse
	_ = wire.Unmarshal(stored, &uses) // a missing or damaged value is replaced
	uses = append(uses, known...)
	slices.SortFunc(uses, func(a, b tokenUse) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(a.Login, b.Login), cmp.Compare(b.Generation, a.Generation), cmp.Compare(a.At, b.At))
	})
	uses = slices.CompactFunc(uses, tokenUse.isSameLogin)
	slices.SortStableFunc(uses, func(a, b tokenUse) int { return cmp.Compare(b.At, a.At) })
	counts := map[ident.AccountID]int{}
	uses = slices.DeleteFunc(uses, func(u tokenUse) bool {
		counts[u.User]++
		return counts[u.User] > maxUsesPerUser || now-u.At > int64(RefreshTokenLifetime/time.Second)
	})
	return uses[:min(len(uses), maxUses)]
}
