package bucket

import (
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// currentName returns the name of the bucket that a user's key means by name. The key is valid only
// for the bucket scope, unless that is zero. If the key cannot use a bucket of that name, but can use
// one that had the name until a merge renamed it, the result is that bucket's new name.
func (b Buckets) currentName(user ident.AccountID, scope ident.ShardID, name string) string {
	isUsable := func(sp circlestate.Space) bool {
		return sp.Bucket != nil && (scope == 0 || scope == sp.ID) && fromRecord(sp).PermissionOf(user) > circlestate.PermissionNone
	}
	_ = b.node.ViewCircleState(func(v circlestate.View) error { // the caller's own lookup reports the error
		if sp, _ := v.SpaceByName(name); isUsable(sp) {
			return nil
		}
		for _, sp := range v.Spaces() {
			if sp.FormerName == name && name != "" && sp.DeletedAt == 0 && isUsable(sp) {
				name = sp.Name
				break
			}
		}
		return nil
	})
	return name
}
