package vault

import (
	"context"
	"errors"
	"io/fs"

	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// RotateCircleSecret generates a new circle secret (the shared key that encrypts the vault's values) for the
// current boxes, re-encrypts all values with it, and deletes the old secrets. A box that left the
// circle with an old secret cannot decrypt anything that is stored afterwards. It may have read the
// existing values, so those must be replaced separately.
//
// Several boxes may rotate at the same time. If one box leaves a rotation unfinished, Run completes
// it on any other box.
func (v *Vault) RotateCircleSecret(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || s.newestRingNumber == 0 {
		return err
	}
	if err := v.createRing(ctx, s.newestRingNumber+1); err != nil {
		return err
	}
	return v.finishRotation(ctx)
}

// finishRotation re-encrypts all values with the newest generation of the vault's key, and then
// deletes the key rings that hold the older generations.
func (v *Vault) finishRotation(ctx context.Context) error {
	s, err := v.readRingState()
	if err != nil || len(s.olderRingNumbers) == 0 {
		return err
	}
	secret, err := v.ringSecret(s.newestRingNumber)
	if err != nil {
		return err
	}
	names, err := v.Names("")
	if err != nil {
		return err
	}
	for _, name := range names {
		if err := retryOnConflict(ctx, func() error { return v.reencrypt(ctx, name, s.newestRingNumber, secret) }); err != nil {
			return err
		}
	}
	for _, n := range s.olderRingNumbers {
		if err := v.propose(ctx, circlestate.Command{DropSealedValue: &circlestate.DropSealedValue{Name: ringName(n)}}); err != nil {
			return err
		}
	}
	return nil
}

// reencrypt re-encrypts the named value with secret, which is generation ringNumber of the vault's
// key, if the value is encrypted with an older generation.
//
// Invariant: a value never moves back to an older generation, because that key may already have
// been deleted.
func (v *Vault) reencrypt(ctx context.Context, name string, ringNumber uint64, secret [32]byte) error {
	old, err := v.readRecord(valueNamePrefix + name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // the value was deleted in the meantime
	}
	var b encryptedValue
	if err != nil || wire.Unmarshal(old.Value, &b) == nil && b.RingNumber >= ringNumber {
		return err
	}
	value, err := v.decrypt(name, old.Value)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // this value is encrypted with a key that is already deleted, so it cannot be re-encrypted and must not block the rotation
	}
	if err != nil {
		return err
	}
	var canMark bool
	err = v.cfg.RaftNode.ViewCircleState(func(view circlestate.View) error {
		canMark = view.FormatLevel() >= circlestate.ThreeWayMergeMinFormatLevel
		return nil
	})
	if err != nil {
		return err
	}
	return v.putIfVersion(ctx, name, value, ringNumber, secret, old.ModifiedAtIndex, canMark)
}
