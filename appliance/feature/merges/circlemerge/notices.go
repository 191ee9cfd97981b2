package circlemerge

import (
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// UserNotice describes how recent circle merges affect one user. It does not cover a change of the
// user's own login name, which [Coordinator.RecentLoginChange] reports.
type UserNotice struct {
	// FilesReunited means that the merge reunited two circles that had split, and combined the two
	// copies of this user's files that they had kept.
	FilesReunited bool
	// LoginConflicts are the users who had this user's login name in the other circle.
	LoginConflicts []LoginConflict
}

// LoginConflict is a user whose login name was already taken in a merge, with the name of the
// circle that they came from.
type LoginConflict struct {
	circlestate.RenamedLogin
	CircleName string
}

// NoticeFor returns how recent merges affect a user. It works on the boxes of both former circles.
func (r *Coordinator) NoticeFor(user ident.AccountID) (n UserNotice) {
	_ = r.readState(func(v circlestate.View) error { // a box without a circle has no merges
		for _, m := range v.CompletedMerges() {
			if !r.isRecent(m.MergedAt) {
				continue
			}
			twin := func(s circlestate.Space) bool { return slices.Contains(m.CommonSpaces, s.ID) }
			n.FilesReunited = n.FilesReunited || slices.ContainsFunc(v.SpacesOf(user), twin)
			acc, _ := v.Account(user)
			for _, l := range m.RenamedLogins {
				if l.OldName == acc.LoginName && l.Account != user {
					n.LoginConflicts = append(n.LoginConflicts, LoginConflict{l, m.JoinedCircleName})
				}
			}
		}
		return nil
	})
	return n
}
