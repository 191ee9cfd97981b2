package vault

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"redhen/raftnode/fsm/circlestate"
)

const (
	leaseDuration     = 2 * time.Minute
	leasePollInterval = 5 * time.Second
	leaseNamePrefix   = "lease/"
)

// Lease is a lock that the circle gave to this box. It is kept by renewal until it is
// given back; the box dies, and it ends by itself two minutes later.
type Lease struct {
	vault        *Vault
	name         string
	holderID     [16]byte
	stopRenewal  context.CancelFunc
	renewalGroup sync.WaitGroup
}

// AcquireLease waits until nobody holds the lease, and takes it. One that is not renewed any more
// it gives back for its holder, by whose clock it may have years left.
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
			abandoned := Lease{vault: v, name: leaseNamePrefix + name, holderID: held.Holder}
			_ = abandoned.propose(ctx, 0) // the next try shows what came of it
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(leasePollInterval):
		}
	}
}

// currentLease returns a lease as the directory has it, zero when that is not known.
func (v *Vault) currentLease(name string) (l circlestate.Lease) {
	_ = v.cfg.Node.ViewCircleState(func(d circlestate.View) error {
		l, _ = d.Lease(leaseNamePrefix + name)
		return nil
	})
	return l
}

// TryAcquireLease takes the lease if nobody holds it.
func (v *Vault) TryAcquireLease(ctx context.Context, name string) (*Lease, bool, error) {
	l := &Lease{vault: v, name: leaseNamePrefix + name}
	rand.Read(l.holderID[:])
	if err := l.propose(ctx, leaseDuration); errors.Is(err, ErrRejected) {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	renewalCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l.stopRenewal = cancel
	l.renewalGroup.Go(func() { l.renewLoop(renewalCtx) })
	return l, true, nil
}

func (l *Lease) propose(ctx context.Context, d time.Duration) error {
	return l.vault.propose(ctx, circlestate.Command{TakeLease: &circlestate.TakeLease{Name: l.name, Holder: l.holderID, Duration: d.Milliseconds()}})
}

// renewLoop makes the lease longer until ctx ends.
func (l *Lease) renewLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(leaseDuration / 3):
		}
		attemptCtx, cancel := context.WithTimeout(ctx, leaseDuration/3)
		if err := l.propose(attemptCtx, leaseDuration); err != nil && ctx.Err() == nil {
			l.vault.cfg.Logger.Warn("lease not kept", "name", l.name, "err", err)
		}
		cancel()
	}
}

// Release gives the lease back.
func (l *Lease) Release(ctx context.Context) error {
	l.stopRenewal()
	l.renewalGroup.Wait()
	return l.propose(ctx, 0)
}
