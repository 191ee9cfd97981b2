package status

import (
	"slices"
	"time"
)

// CodeOut says that this box has parted from its circle, or was called stolen.
const CodeOut Code = "box-out"

// Out is what such a box knows.
type Out struct {
	Since  time.Time
	Stolen bool
}

// IsOut reports whether the report is that of such a box: nothing goes from it to other houses.
func (r Report) IsOut() bool {
	return slices.ContainsFunc(r.Faults, func(f Fault) bool { return f.Code == CodeOut })
}

func findOut(s *scene) []finding {
	if s.Out == nil {
		return nil
	}
	f := finding{since: s.Out.Since, about: map[string]string{"circle": s.Circle.Name, "since": s.Words.When(s.Out.Since, s.Now)}}
	if s.Out.Stolen {
		f.variant = "stolen"
	}
	return []finding{f}
}

// withOut adds the row of a box that is out. Such a box knows nothing of the circle any more, and tells of itself alone.
func withOut(rows []row) []row {
	own := slices.Concat(machineDangers(), machineCares(), machineNotes(), []row{{code: CodeDiskFull}})
	for i, r := range rows {
		if slices.ContainsFunc(own, func(o row) bool { return o.code == r.code }) {
			continue
		}
		rows[i].find = func(s *scene) []finding {
			if s.Out != nil {
				return nil
			}
			return r.find(s)
		}
	}
	return slices.Insert(rows, 0, row{code: CodeOut, weight: Danger, find: findOut})
}
