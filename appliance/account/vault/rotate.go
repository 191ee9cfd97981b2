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
	s, err := v.read()
	if err != nil || s.newest == 0 {
		return err
	}
	if err := v.begin(ctx, s.newest+1); err != nil {
		return err
	}
	return v.finish(ctx)
}

// finish brings all values to the newest ring, and then drops the older rings.
func (v *Vault) finish(ctx context.Context) error {
	s, err := v.read()
	if err != nil || len(s.older) == 0 {
		return err
	}
	secret, err := v.secret(s.newest)
	if err != nil {
		return err
	}
	names, err := v.Names("")
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := untilUnchanged(ctx, func() error { return v.reseal(ctx, name, s.newest, secret) }); err != nil {
			return err
		}
	}
	for _, n := range s.older {
		if err := v.command(ctx, circlestate.Command{DropSealed: &circlestate.DropSealed{Name: ringName(n)}}); err != nil {
			return err
		}
	}
	return nil
}

// reseal brings a value from an older ring to this one.
//
// Invariant: no value goes back to an older ring, which may be dropped by now.
func (v *Vault) reseal(ctx context.Context, name string, ring uint64, secret [32]byte) error {
	old, err := v.sealed(valuesBelow + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // removed meanwhile
	}
	var b box
	if err != nil || wire.Unmarshal(old.Value, &b) == nil && b.Ring >= ring {
		return err
	}
	value, err := v.open(name, old.Value)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // its ring is dropped: it needs none of those that are left
	}
	if err != nil {
		return err
	}
	return v.put(ctx, name, value, ring, secret, old.Version)
}
