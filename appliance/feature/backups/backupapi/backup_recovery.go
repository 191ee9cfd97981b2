package backupapi

import (
	"time"

	"redhen/appliance/frontend/api"
)

var (
	// GetBackupRecovery lists what the backups have of a user's lost changes and lost spaces.
	GetBackupRecovery = api.Op[api.UserRequest, BackupRecovery]{Route: "GET /v1/backups/recovery", Access: api.User, Harmless: true, NeedsCircle: true}
	// StartBackupRecovery begins to bring those files back to their places. It replaces no newer work.
	StartBackupRecovery = api.Op[api.UserRequest, api.None]{Route: "POST /v1/backups/recovery", Access: api.User, NeedsCircle: true}
	// DismissBackupRecovery gives those files up, so that the backups that have them can be pruned.
	DismissBackupRecovery = api.Op[api.UserRequest, api.None]{Route: "DELETE /v1/backups/recovery", Access: api.User, NeedsCircle: true}
)

// BackupRecovery lists the offers for the spaces that a user owns.
type BackupRecovery struct {
	// IsUnchecked means that some backup has not been searched since a loss.
	IsUnchecked bool            `json:"unchecked"`
	Offers      []RecoveryOffer `json:"offers"`
}

// RecoveryState is the state of a [RecoveryOffer]. The values are stored.
type RecoveryState string

// The states of an offer.
const (
	RecoveryOffered   RecoveryState = "offered"
	RecoveryRunning   RecoveryState = "running"
	RecoveryDone      RecoveryState = "done"
	RecoveryDismissed RecoveryState = "dismissed"
)

// RecoveryOffer describes the files of one space that the circle has lost and a backup has.
type RecoveryOffer struct {
	Space      string        `json:"space"`           // its name
	Title      string        `json:"title,omitempty"` // empty for the user's own files
	State      RecoveryState `json:"state"`
	BackupTime time.Time     `json:"backup_time"`
	Files      int           `json:"files"`
	Bytes      int64         `json:"bytes"`
	// IsIncomplete means that the backup was incomplete, so it may have only some of the files.
	IsIncomplete bool `json:"incomplete,omitempty"`
	// MayHaveDeleted means that the circle cannot tell lost files from those that were deleted after the
	// backup, so the offer may include such files.
	MayHaveDeleted bool `json:"may_have_deleted,omitempty"`
	// IsService means that the files belong to a service, and can only be extracted.
	IsService bool `json:"service,omitempty"`
	// Copied counts the files that are back. Renamed counts those of them that got a numbered name,
	// because a newer file has theirs. Missing counts those that the backup could not supply.
	Copied  int    `json:"copied"`
	Renamed int    `json:"renamed,omitempty"`
	Missing int    `json:"missing,omitempty"`
	Failure string `json:"failure,omitempty"` // why the last attempt has stopped
}

// Has reports whether an offer is in the given state.
func (r BackupRecovery) Has(state RecoveryState) bool {
	for _, o := range r.Offers {
		if o.State == state {
			return true
		}
	}
	return false
}
