package vault

import (
	"context"
	"errors"

	"redhen/provision/ident"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/circlestate"
)

// Secrets holds the circle secrets by the number of their key ring. They decrypt all values.
type Secrets map[uint64][]byte

// ExportSecrets returns the circle secrets, for a backup.
func (v *Vault) ExportSecrets() (Secrets, error) {
	s, err := v.readRingState()
	if err != nil || s.newestRingNumber == 0 {
		return nil, err
	}
	secrets := Secrets{}
	for _, n := range append(s.olderRingNumbers, s.newestRingNumber) {
		if secret, err := v.ringSecret(n); err == nil {
			secrets[n] = secret[:]
		} else if n == s.newestRingNumber || !errors.Is(err, ErrSecretNotReceived) {
			return nil, err
		}
	}
	return secrets, nil
}

// ImportSecrets makes this box the only recipient of the secrets, in a circle that it has restored.
func (v *Vault) ImportSecrets(ctx context.Context, secrets Secrets) error {
	self := v.cfg.BoxKey.BoxID()
	for n, secret := range secrets {
		if len(secret) != 32 {
			return errors.New("vault: malformed secret")
		}
		wrapped, err := wrapSecret(n, self, v.keyPair.privateKey.PublicKey(), [32]byte(secret))
		if err != nil {
			return err
		}
		ring := wire.MustMarshal(keyRing{map[ident.BoxID][]byte{self: wrapped}})
		if err := v.propose(ctx, circlestate.Command{PutSealedValue: &circlestate.PutSealedValue{Name: ringName(n), Value: ring}}); err != nil {
			return err
		}
	}
	return v.publishOwnPublicKey(ctx)
}
