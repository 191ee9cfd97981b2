package backend

import (
	"context"
	"errors"

	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/appliance/files/space"
	"redhen/raftnode"
)

// readTokenAdapter adapts a space of the Raft node to [syncguard.ReadState] by converting read
// tokens to and from strings. A read token records how much of the space's history a client has
// seen.
type readTokenAdapter struct{ space *raftnode.Space }

var _ syncguard.ReadState = readTokenAdapter{}

// Barrier waits until reads on this box reflect all committed writes. On a partitioned box it fails
// at once rather than wait for houses that are known to be offline.
func (a readTokenAdapter) Barrier(ctx context.Context) error {
	if a.space.Partitioned() {
		return space.ErrBoxBehindClient
	}
	return spaceprovider.TranslateNodeError(a.space.Barrier(ctx))
}

// ReadToken returns a string that records how much of the space's history reads on this box
// reflect, and whether that includes uncommitted writes. It returns an error if even this box could
// not verify the token later. That happens when this box forwards its reads to a box with an old
// release, which does not report its position in the history. The caller must then use Barrier to
// ensure that reads are up to date.
func (a readTokenAdapter) ReadToken(ctx context.Context) (string, bool, error) {
	token, err := a.space.ReadToken(ctx)
	if err == nil && token.HasUncommittedWrites() && errors.Is(a.space.CheckReadToken(ctx, token), raftnode.ErrTokenLost) {
		err = syncguard.ErrTokenLost
	}
	return token.String(), token.HasUncommittedWrites(), err
}

// CheckReadToken returns nil if reads on this box include all the writes that a client had seen
// when ReadToken returned the token text. For a malformed token it returns
// [syncguard.ErrTokenLost].
func (a readTokenAdapter) CheckReadToken(ctx context.Context, text string) error {
	token, err := raftnode.ParseReadToken(text)
	if err != nil {
		return syncguard.ErrTokenLost
	}
	if err = a.space.CheckReadToken(ctx, token); errors.Is(err, raftnode.ErrTokenLost) {
		return syncguard.ErrTokenLost
	}
	return err
}
