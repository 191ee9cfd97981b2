package page

import (
	"context"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/throttle"
)

// ClaimPolicy decides who may claim a box that has no keeper yet, that is, become its first keeper.
// Anyone who knows the setup code may. For a while after startup, anyone on the same network may do
// so without the code.
type ClaimPolicy struct {
	setupCode         string
	isAltCode         func(setupCode string) bool // accepts alternative codes; may be nil
	codeRequiredAfter time.Time                   // until this time, clients on the local network need no setup code
	now               func() time.Time
	throttler         *throttle.Throttler
}

var _ ClaimGuard = (*ClaimPolicy)(nil)

// NewClaimPolicy returns a ClaimPolicy that accepts code. An empty code never matches. Clients on
// this machine's network need no code for gracePeriod from now. If now is nil, time.Now is used.
func NewClaimPolicy(code string, gracePeriod time.Duration, now func() time.Time) *ClaimPolicy {
	if now == nil {
		now = time.Now
	}
	return &ClaimPolicy{setupCode: code, codeRequiredAfter: now().Add(gracePeriod), now: now, throttler: throttle.New(throttle.Config{Now: now})}
}

// WithAltCode makes the policy accept, besides the setup code, the codes for which isValid returns
// true. An example is the code printed on the card that comes with a box prepared for a friend. It
// returns p.
func (p *ClaimPolicy) WithAltCode(isValid func(code string) bool) *ClaimPolicy {
	p.isAltCode = isValid
	return p
}

// NeedsCode implements ClaimGuard.
func (p *ClaimPolicy) NeedsCode(ctx context.Context) bool {
	return !p.now().Before(p.codeRequiredAfter) || !account.IsAtHome(ctx)
}

// Check implements ClaimGuard. Wrong codes are throttled like wrong passwords.
func (p *ClaimPolicy) Check(ctx context.Context, code string) error {
	if !p.NeedsCode(ctx) {
		return nil
	}
	if p.setupCode == "" && p.isAltCode == nil {
		return ErrClaimWindowClosed
	}
	try, wait := p.throttler.Begin(account.ThrottleAttempt(ctx, ""))
	if wait > 0 {
		return &account.ThrottledError{Wait: wait}
	}
	if p.setupCode != "" && code == p.setupCode || p.isAltCode != nil && p.isAltCode(code) {
		try.MarkCorrect()
		return nil
	}
	return ErrWrongClaimCode
}
