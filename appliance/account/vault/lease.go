package vault

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"redhen/provision/sleep"
	"redhen/raftnode/fsm/circlestate"
)

const (
	leaseDuration     = 2 * time.Minute
	leasePollInterval = 5 * time.Second
	leaseNamePrefix   = "lease/"
)

// Lease is a circle-wide lock that this box holds. It is renewed in the background until it is
// released. If the box dies, the lease expires two minutes later.
type Lease struct {
	vault        *Vault
	name         string
	holderID     [16]byte
	stopRenewal  context.CancelFunc
	renewalGroup sync.WaitGroup
}

// AcquireLease waits until the named lease is free and acquires it. If the box that holds the lease
// has stopped renewing it, AcquireLease releases it on that box's behalf. Waiting for the lease to
// expire is not enough, because a box with a wrong clock may have set an expiry that is years away.
func (v *Vault) AcquireLease(ctx context.Context, name string) (*Lease, error) {
	var seen circlestate.Lease
	for since := time.Now(); ; {
		l, ok, err := v.TryAcquireLease(ctx, name)
		if err != nil || ok {
			return l, err
		}
		if held := v.currentLease(name); held != seen {
			seen, since = held, time.Now()
		} else if time.Since(since) > 2*leaseDuration {
			abandoned := Lease{vault: v, name: leaseNamePrefix + name, holderID: held.HolderID}
			_ = abandoned.proposeHoldFor(ctx, 0) // ignore the error: the next attempt to acquire the lease shows whether it was released
		}
		if err := sleep.For(ctx, leasePollInterval); err != nil {
			return nil, err
		}
	}
}

// currentLease returns the named lease as recorded in the circle state, or the zero value if it is
// unknown.
func (v *Vault) currentLease(name string) (l circlestate.Lease) {
	circlestate.Inspect(v.cfg.RaftNode, func(d circlestate.View) {
		l, _ = d.Lease(leaseNamePrefix + name)
	})
	return l
}

// TryAcquireLease acquires the named lease if it is free. It returns false if the lease is held.
func (v *Vault) TryAcquireLease(ctx context.Context, name string) (*Lease, bool, error) {
	l := &Lease{vault: v, name: leaseNamePrefix + name}
	rand.Read(l.holderID[:])
	if err := l.proposeHoldFor(ctx, leaseDuration); errors.Is(err, ErrRejected) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	renewalCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l.stopRenewal = cancel
	l.renewalGroup.Go(func() { l.renewLoop(renewalCtx) })
	return l, true, nil
}

// proposeHoldFor proposes to hold the lease for the duration d. A duration of zero releases the lease.
func (l *Lease) proposeHoldFor(ctx context.Context, d time.Duration) error {
	return l.vault.propose(ctx, circlestate.Command{TakeLease: &circlestate.TakeLease{Name: l.name, HolderID: l.holderID, Duration: d.Milliseconds()}})
}

// renewLoop renews the lease periodically until ctx is done.
func (l *Lease) renewLoop(ctx context.Context) {
	for {
		if sleep.For(ctx, leaseDuration/3) != nil {
			return
		}
		attemptCtx, cancel := context.WithTimeout(ctx, leaseDuration/3)
		if err := l.proposeHoldFor(attemptCtx, leaseDuration); err != nil && ctx.Err() == nil {
			l.vault.cfg.Logger.Warn("cannot renew lease", "name", l.name, "err", err)
		}
		cancel()
	}
}

// Release stops renewing the lease and frees it.
func (l *Lease) Release(ctx context.Context) error {
	l.stopRenewal()
	l.renewalGroup.Wait()
	return l.proposeHoldFor(ctx, 0)
}
