package bucket

import (
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// currentName returns the name of the bucket that a user's key means by name. The key is valid only
// for the bucket scope, unless that is zero.
func (b Buckets) currentName(user ident.AccountID, scope ident.ShardID, name string) string {
	circlestate.Inspect(b.node, func(v circlestate.View) { // the caller's own lookup reports the error
		holder, _ := v.SpaceByName(name)
		name = resolveFormerName(Key{Account: user, Bucket: scope}, name, holder, v.Spaces)
	})
	return name
}

// resolveFormerName chooses between the space that has a name, if any, and the buckets that had it
// until a merge renamed them. The user's own bucket comes before another user's, so that sharing a
// bucket never redirects a backup. Only the owner and keys for that one bucket can use a former name
// that has become free, because anybody else may want to create a bucket with it.
func resolveFormerName(k Key, name string, holder circlestate.Space, spaces func() []circlestate.Space) string {
	isUsable := func(sp circlestate.Space) bool {
		return sp.Bucket != nil && (k.Bucket == 0 || k.Bucket == sp.ID) && fromRecord(sp).PermissionOf(k.Account) > circlestate.PermissionNone
	}
	if name == "" || isUsable(holder) && (holder.OwnerID == k.Account || k.Bucket != 0) {
		return name
	}
	result := name
	for _, sp := range spaces() {
		switch {
		case sp.FormerName != name || sp.DeletedAt != 0 || !isUsable(sp):
		case sp.OwnerID == k.Account || k.Bucket != 0:
			return sp.Name
		case holder.ID != 0 && !isUsable(holder):
			result = sp.Name
		}
	}
	return result
}
