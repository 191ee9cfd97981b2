package circle

import (
	"context"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// AddPasskey gives an account one more passkey, made by account.PasskeyAuthenticator.
func (c *Circle) AddPasskey(ctx context.Context, add circlestate.AddPasskey) error {
	_, err := c.propose(ctx, circlestate.Command{AddPasskey: &add})
	return err
}

// RemovePasskey takes a passkey away.
func (c *Circle) RemovePasskey(ctx context.Context, id ident.AccountID, key []byte) error {
	_, err := c.propose(ctx, circlestate.Command{RemovePasskey: &circlestate.RemovePasskey{Account: id, ID: key}})
	return err
}
