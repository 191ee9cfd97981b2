package rules

import (
	"cmp"
	"slices"

	"redhen/appliance/health/facts"
)

// maxRetainedOwners is how many users a full disk's fault names for their deleted files.
const maxRetainedOwners = 3

// describeRetainedData lists the users whose trash and old versions take the most space on this box.
// It returns "" if all of that is less than both 5 % of the disk and 1 GiB.
func (c *ruleContext) describeRetainedData() string {
	var total int64
	owners := slices.DeleteFunc(slices.Clone(c.Circle.Spaces), func(s facts.Space) bool { return s.OwnerName == "" || c.RetainedBytes[s.OwnerID] == 0 })
	slices.SortStableFunc(owners, func(a, b facts.Space) int { return cmp.Compare(c.RetainedBytes[b.OwnerID], c.RetainedBytes[a.OwnerID]) })
	var names []string
	for _, s := range owners {
		if total += c.RetainedBytes[s.OwnerID]; len(names) < maxRetainedOwners {
			names = append(names, s.OwnerName+" ("+c.Translator.FormatBytes(c.RetainedBytes[s.OwnerID])+")")
		}
	}
	if total < min(c.DiskSpace.Total/20, 1<<30) {
		return ""
	}
	return c.Translator.JoinList(names)
}
