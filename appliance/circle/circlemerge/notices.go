package circlemerge

import (
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// UserNotice describes how recent merges affect one user, apart from the result of
// [Coordinator.RecentLoginChange].
type UserNotice struct {
	// FilesReunited means that the user has files that both sides of a circle split had, and that
	// the merge combined them.
	FilesReunited bool
	// LoginConflicts are the users who had this user's login name in the other circle.
	LoginConflicts []LoginConflict
}

// LoginConflict is a user whose login name was already taken in a merge, with the name of the
// circle that they came from.
type LoginConflict struct {
	circlestate.RenamedLogin
	Circle string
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
