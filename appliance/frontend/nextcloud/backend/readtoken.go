package backend

import (
	"context"
	"errors"

	"redhen/appliance/feature/spaceprovider"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/nextcloud/syncguard"
	"redhen/raftnode"
)

// readTokenAdapter adapts a space of the Raft node to [syncguard.ReadState], which handles read
// tokens as strings.
type readTokenAdapter struct{ space *raftnode.Space }

var _ syncguard.ReadState = readTokenAdapter{}

// Barrier waits until reads on this box reflect all committed writes. On a partitioned box it fails
// at once rather than wait for houses that are known to be offline.
func (m readTokenAdapter) Barrier(ctx context.Context) error {
	if m.space.Partitioned() {
		return space.ErrBoxBehindClient
	}
	return spaceprovider.TranslateNodeError(m.space.Barrier(ctx))
}

// ReadToken returns the current read token as a string, and whether the token covers uncommitted
// writes. It returns an error for a token that even this box cannot verify. That happens when a box
// with an old release serves the reads for this box, because such a box does not report its read
// position. The caller must then rely on the barrier.
func (m readTokenAdapter) ReadToken(ctx context.Context) (string, bool, error) {
	token, err := m.space.ReadToken(ctx)
	if err == nil && token.HasUncommittedWrites() && errors.Is(m.space.CheckReadToken(ctx, token), raftnode.ErrTokenLost) {
		err = syncguard.ErrTokenLost
	}
	return token.String(), token.HasUncommittedWrites(), err
}

// CheckReadToken returns nil if reads on this box include everything that the token covers. A
// malformed token is treated as a lost one.
func (m readTokenAdapter) CheckReadToken(ctx context.Context, text string) error {
	token, err := raftnode.ParseReadToken(text)
	if err != nil {
		return syncguard.ErrTokenLost
	}
	if err = m.space.CheckReadToken(ctx, token); errors.Is(err, raftnode.ErrTokenLost) {
		return syncguard.ErrTokenLost
	}
	return err
}
