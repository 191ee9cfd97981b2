package status

import (
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// roomLevel is the level of formats from which removed files make room before their time.
const roomLevel = 2

// holdsRoomBack reports whether they do not until this box is updated.
func (b BoxFacts) holdsRoomBack() bool { return b.Behind && b.Reads < roomLevel }

// RoomMade returns the newest lines of the diary about a person's removed files that went to make room.
func (w *Watch) RoomMade(whose ident.AccountID, in *i18n.Words, limit int) (lines []Line, err error) {
	err = w.cfg.Node.Directory(func(v circlestate.View) error {
		for _, e := range v.Diary(circlestate.MaxDiary) {
			if r, ok := e.Named(); ok && r.Fate == circlestate.RoomMade && r.Whose == whose && len(lines) < limit {
				line, _ := Tell(in, e, w.cfg.Now())
				lines = append(lines, line)
			}
		}
		return nil
	})
	return lines, err
}
