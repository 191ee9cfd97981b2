package status

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
)

// RepairState says how far the copies that a silent box holds have been restored in other houses. A
// box is silent after three days offline, or once it is offline and reported lost. The string
// values appear in --json output and never change.
type RepairState string

// The repair states.
const (
	RepairNotNeeded RepairState = ""
	RepairRunning   RepairState = "running"
	RepairDone      RepairState = "done"
	RepairBlocked   RepairState = "blocked" // no reachable house can take a copy, or there is no majority
)

// isReplaced reports whether the house is silent and another house has or is getting its copy.
func (r Replication) isReplaced(h HouseReplica) bool {
	return h.IsSilent && (r.Repair == RepairRunning || r.Repair == RepairDone)
}

// repairNote says that the copies of silent houses are restored elsewhere. The result is empty or
// begins with a space.
func (r Replication) repairNote(tr *i18n.Translator, s houseGroups) string {
	switch {
	case !slices.ContainsFunc(s.offline, r.isReplaced):
		return ""
	case r.Repair == RepairDone:
		return " " + tr.Translate("summary.repair.done")
	}
	return " " + strings.TrimSpace(tr.Translate("summary.repair.running")+" "+r.describeSyncProgress(tr, s))
}
