package spaceprovider

import (
	"context"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Storage returns how much an account stores in the circle, and how much more it can upload to its
// own space through this box.
func (p Provider) Storage(ctx context.Context, account ident.AccountID) (raftnode.OwnerStorage, error) {
	own, err := p.personalSpace(account)
	if err != nil {
		return raftnode.OwnerStorage{}, err
	}
	st, err := own.OwnerStorage(ctx)
	return st, TranslateNodeError(err)
}

// FreeBytesByBox returns how much more each box would store for the account's own space. It omits
// the boxes that do not answer.
func (p Provider) FreeBytesByBox(ctx context.Context, account ident.AccountID) (map[ident.BoxID]int64, error) {
	own, err := p.personalSpace(account)
	if err != nil {
		return nil, err
	}
	return own.FreeBytesByBox(ctx), nil
}

func (p Provider) personalSpace(account ident.AccountID) (*raftnode.Space, error) {
	var id ident.ShardID
	err := p.raftNode.ViewCircleState(func(v circlestate.View) error {
		acc, _ := v.Account(account)
		sp, ok := v.Space(acc.PersonalSpace)
		if id = sp.ID; !ok {
			return space.ErrNotFound
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return p.raftNode.Space(id), nil
}
