package vault

import (
	"context"
	"errors"
	"io/fs"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Rotate makes a new secret for the boxes of now, seals everything anew with it, and
// forgets the old ones: whoever left with an old one can open nothing that comes.
// What was sealed before, they may have read: that must change by itself.
//
// Several boxes may do so at once. What one leaves half done, Run finishes at any other.
func (v *Vault) Rotate(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.newestNumber == 0 {
		return err
	}
	if err := v.createRing(ctx, s.newestNumber+1); err != nil {
		return err
	}
	return v.finishRotation(ctx)
}

// finishRotation brings all values to the newest ring, and then drops the older rings.
func (v *Vault) finishRotation(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || len(s.olderNumbers) == 0 {
		return err
	}
	secret, err := v.ringSecret(s.newestNumber)
	if err != nil {
		return err
	}
	names, err := v.Names("")
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := retryOnConflict(ctx, func() error { return v.reencrypt(ctx, name, s.newestNumber, secret) }); err != nil {
			return err
		}
	}
	for _, n := range s.olderNumbers {
		if err := v.propose(ctx, circlestate.Command{DropSealed: &circlestate.DropSealed{Name: ringName(n)}}); err != nil {
			return err
		}
	}
	return nil
}

// reencrypt brings a value from an older ring to this one.
//
// Invariant: no value goes back to an older ring, which may be dropped by now.
func (v *Vault) reencrypt(ctx context.Context, name string, ringNumber uint64, secret [32]byte) error {
	old, err := v.readRecord(valueNamePrefix + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // removed meanwhile
	}
	var b encryptedValue
	if err != nil || wire.Unmarshal(old.Value, &b) == nil && b.RingNumber >= ringNumber {
		return err
	}
	value, err := v.decrypt(name, old.Value)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // its ring is dropped: it needs none of those that are left
	}
	if err != nil {
		return err
	}
	return v.putIfVersion(ctx, name, value, ringNumber, secret, old.Version)
}
