package facts

import "time"

// Burst describes many files of one space that were overwritten, renamed or deleted in a short time.
type Burst struct {
	SpaceName     string
	ManagerLogins []string // the users who can undo the changes
	Start         time.Time
	FileCount     int
	// LaterID tells a later burst of a space from the others. It is empty for the earliest one.
	LaterID string
}
