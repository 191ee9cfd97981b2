package circlemerge

import (
	"slices"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// UserNotice is what the marriages of late mean for one person, beside a RecentLoginChange.
type UserNotice struct {
	// FilesReunited says that they have files which both sides of a parting had, and which were put together.
	FilesReunited bool
	// LoginConflicts came with this person's login name.
	LoginConflicts []LoginConflict
}

// LoginConflict is somebody whose login name was taken, and the circle with which they came.
type LoginConflict struct {
	circlestate.RenamedLogin
	Circle string
}

// NoticeFor returns that, at a box of either circle.
func (r *Coordinator) NoticeFor(user ident.AccountID) (n UserNotice) {
	_ = r.readState(func(v circlestate.View) error { // without a circle there is none
		for _, m := range v.CompletedMerges() {
			if !r.isRecent(m.Time) {
				continue
			}
			twin := func(s circlestate.Space) bool { return slices.Contains(m.CommonSpaces, s.ID) }
			n.FilesReunited = n.FilesReunited || slices.ContainsFunc(v.SpacesOf(user), twin)
			acc, _ := v.Account(user)
			for _, l := range m.RenamedLogins {
				if l.OldName == acc.Name && l.Account != user {
					n.LoginConflicts = append(n.LoginConflicts, LoginConflict{l, m.Name})
				}
			}
		}
		return nil
	})
	return n
}
