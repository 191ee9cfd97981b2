package status

import (
	"cmp"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// Backup is the status of one place that receives encrypted backups of the circle. Such a place
// never counts as a house.
type Backup struct {
	ID      string    `json:"id"`
	Kind    string    `json:"kind"`          // "directory", "disk" or "partner"
	Name    string    `json:"name"`          // a directory's path, or the name of a disk or partner
	BoxName string    `json:"box,omitempty"` // the box that has the directory or disk
	AddedAt time.Time `json:"added"`
	BackupResult
	// NeedsOldCode means that the backup code was replaced after the last backup.
	NeedsOldCode bool `json:"needs_old_code,omitempty"`
	// IsRunning and SentBytes describe a run at the reporting box.
	IsRunning   bool      `json:"running,omitempty"`
	SentBytes   int64     `json:"sent_bytes,omitempty"`
	DiskState   DiskState `json:"disk_state,omitempty"` // of a disk at the reporting box
	Description string    `json:"words"`
}

// DiskState says whether a backup disk is plugged in, and whether it can be unplugged.
type DiskState string

// The states of a backup disk.
const (
	DiskUnplugged DiskState = "unplugged"
	DiskInUse     DiskState = "in-use" // or about to be used
	DiskRemovable DiskState = "removable"
)

// IsPluggedIn reports whether the backup is on a disk that is plugged into the reporting box.
func (b Backup) IsPluggedIn() bool { return b.DiskState == DiskInUse || b.DiskState == DiskRemovable }

// LastBackupTime returns the time of the newest backup that has no known gaps or damage, or the zero
// time if there is none.
func LastBackupTime(backups []Backup) (last time.Time) {
	for _, b := range backups {
		if b.LastBackup.After(last) && !b.IsDamageLeft && b.UnreadableFiles+b.OfflineSpaces == 0 {
			last = b.LastBackup
		}
	}
	return last
}

// BackupResult is what the runs of a backup have found. The vault stores it, so its JSON is permanent.
type BackupResult struct {
	LastBackup    time.Time `json:"last_backup,omitzero"` // when the last committed run began
	LastCheck     time.Time `json:"last_check,omitzero"`  // when a sample was last read back
	Bytes         int64     `json:"bytes"`                // of the content of the last backup
	UploadedBytes int64     `json:"uploaded_bytes"`
	IsPartitioned bool      `json:"partitioned,omitempty"` // the sender had no majority
	// UnreadableFiles counts the files that the circle could not read. OfflineSpaces counts the spaces
	// that no online box had, which keep their state from an earlier backup.
	UnreadableFiles int `json:"unreadable_files,omitempty"`
	OfflineSpaces   int `json:"offline_spaces,omitempty"`
	// DamagedObjects counts the damaged or missing objects that were found at DamagedAt.
	DamagedObjects int       `json:"damaged_objects,omitempty"`
	DamagedAt      time.Time `json:"damaged_at,omitzero"`
	IsDamageLeft   bool      `json:"damage_left,omitempty"` // not all of them were replaced
	IsPruningHeld  bool      `json:"pruning_held,omitempty"`
	// ErrorCode and ErrorTexts say why the last run failed. The texts are keyed by language.
	ErrorCode  string            `json:"error,omitempty"`
	ErrorTexts map[string]string `json:"error_words,omitempty"`
}

// BackupCodeState says whether a keeper has saved the backup code.
type BackupCodeState string

// The states of the backup code.
const (
	BackupCodeSaved    BackupCodeState = ""
	BackupCodeNew      BackupCodeState = "new"
	BackupCodeReplaced BackupCodeState = "replaced" // the printed code does not open new backups
)

// ErrorText says why the last run failed. It is empty if the run succeeded.
func (r BackupResult) ErrorText(tr *i18n.Translator) string {
	return cmp.Or(r.ErrorTexts[tr.Lang()], r.ErrorTexts["en"])
}

// Title names the backup and its box.
func (b Backup) Title(tr *i18n.Translator) string {
	return tr.Translate("backup.title."+b.Kind, "name", b.Name, "box", b.BoxName)
}

// Describe says when the backup last ran and was last checked, and what it lacks.
func (b Backup) Describe(tr *i18n.Translator, now time.Time) string {
	var sentences []string
	add := func(applies bool, key string, args ...any) {
		if applies {
			sentences = append(sentences, tr.Translate("backup.state."+key, args...))
		}
	}
	add(b.LastBackup.IsZero(), "never")
	add(!b.LastBackup.IsZero(), "last", "when", tr.FormatRelativeTime(b.LastBackup, now), "size", tr.FormatBytes(b.Bytes))
	add(!b.LastCheck.IsZero(), "checked", "when", tr.FormatRelativeTime(b.LastCheck, now))
	add(b.IsPartitioned, "partitioned")
	add(b.UnreadableFiles > 0, "unreadable", "n", b.UnreadableFiles)
	add(b.OfflineSpaces > 0, "offline", "n", b.OfflineSpaces)
	add(b.HasRecentDamage(now) && !b.IsDamageLeft, "repaired", "n", b.DamagedObjects)
	add(b.NeedsOldCode, "old-code")
	add(b.IsRunning, "running", "size", tr.FormatBytes(b.SentBytes))
	add(b.ErrorCode != "", "failed", "why", b.ErrorText(tr))
	add(b.DiskState != "", string(b.DiskState))
	return strings.Join(sentences, " ")
}

// HasRecentDamage reports whether damage was found within the last week, or is still there.
func (r BackupResult) HasRecentDamage(now time.Time) bool {
	return r.IsDamageLeft || r.DamagedObjects > 0 && now.Sub(r.DamagedAt).Abs() < 7*24*time.Hour
}
