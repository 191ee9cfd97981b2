package rules

import "strconv"

func findBursts(s *ruleContext) (found []finding) {
	for _, b := range s.Bursts {
		space, _ := s.report.SpaceByName(b.SpaceName)
		f := newFinding("count", strconv.Itoa(b.FileCount), "space", space.Title)
		f.since, f.affectedSpaces, f.affectedLogins = b.Start, []string{b.SpaceName}, b.ManagerLogins
		f.alertSubject = b.LaterID
		found = append(found, f)
	}
	return found
}
