package status

import (
	"redhen/appliance/i18n"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// earlyPurgeLevel is the first data format version (format level) that lets the circle purge files
// from the trash ahead of time to free disk space.
const earlyPurgeLevel = 2

// blocksEarlyPurge reports whether the box b needs a software update before the circle can purge
// files from the trash ahead of time to free disk space.
func (b BoxFacts) blocksEarlyPurge() bool { return b.Outdated && b.FormatLevel < earlyPurgeLevel }

// EarlyPurgeEvents returns up to limit events about files of the given user that were purged from
// the trash to free space, newest first.
func (m *Monitor) EarlyPurgeEvents(owner ident.AccountID, tr *i18n.Translator, limit int) (lines []EventLine, err error) {
	err = m.cfg.RaftNode.ViewCircleState(func(v circlestate.View) error {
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
