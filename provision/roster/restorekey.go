package roster

import "redhen/provision/ident"

// RestoreKeyHouse is the house of restore keys. A restore key is stored in a backup together with
// its admission. In a restore it joins the circle like a box, admits the blank box and retires.
const RestoreKeyHouse ident.HouseID = "ffffffffffffffff"

// IsRestoreKey reports whether b was never a real box, so that people should not see it.
func (b Box) IsRestoreKey() bool { return b.House == RestoreKeyHouse }
