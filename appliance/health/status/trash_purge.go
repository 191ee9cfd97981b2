package status

import (
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// earlyPurgeLevel is the level of formats from which removed files make room before their time.
const earlyPurgeLevel = 2

// blocksEarlyPurge reports whether they do not until this box is updated.
func (b BoxFacts) blocksEarlyPurge() bool { return b.Outdated && b.FormatLevel < earlyPurgeLevel }

// EarlyPurgeEvents returns the newest lines of the diary about a person's removed files that went to make room.
func (m *Monitor) EarlyPurgeEvents(owner ident.AccountID, tr *i18n.Translator, limit int) (lines []EventLine, err error) {
	err = m.cfg.Node.ViewCircleState(func(v circlestate.View) error {
		for _, e := range v.Events(circlestate.MaxEvents) {
			if r, ok := e.AsFileEvent(); ok && r.Kind == circlestate.TrashPurgedEarly && r.Owner == owner && len(lines) < limit {
				line, _ := DescribeEvent(tr, e, m.cfg.Now())
				lines = append(lines, line)
			}
		}
		return nil
	})
	return lines, err
}
