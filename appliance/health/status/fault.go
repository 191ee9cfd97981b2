package status

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/i18n"
)

// FaultCode identifies a kind of fault. The string values appear in --json output and never change.
type FaultCode string

// ManualPath returns the URL path, on any box, of the section of the manual that explains the fault.
func (c FaultCode) ManualPath() string { return "/help/reference/faults#" + string(c) }

// Severity says how serious a fault is.
type Severity int

// The severities.
const (
	SeverityInfo     Severity = iota // worth knowing; all data may still be safe
	SeverityWarning                  // something is not in the desired state
	SeverityCritical                 // data is lost or could be lost
)

// String returns the one-word name of the severity.
func (s Severity) String() string { return [...]string{"note", "care", "danger"}[s] }

// MarshalText encodes the severity as its name.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText decodes a severity from its name. An unknown name yields SeverityWarning.
func (s *Severity) UnmarshalText(b []byte) error {
	*s = SeverityWarning
	for _, known := range []Severity{SeverityInfo, SeverityWarning, SeverityCritical} {
		if known.String() == string(b) {
			*s = known
		}
	}
	return nil
}

// Fault is a detected problem, described in translated, non-technical sentences.
type Fault struct {
	Code     FaultCode `json:"code"`
	Severity Severity  `json:"weight"`
	Since    time.Time `json:"since,omitzero"`
	// Description says what happened.
	Description string `json:"what"`
	// DataLossText says whether any data is lost.
	DataLossText string `json:"lost"`
	// SelfHealingText says what will be repaired automatically.
	SelfHealingText string `json:"heals"`
	// SuggestedAction is the single step that the user should take.
	SuggestedAction string `json:"do"`
	// WhoCanHelpText says who can help.
	WhoCanHelpText string `json:"help"`
	// AffectedSpaces names the affected spaces. Their users see the fault even if they are not keepers.
	AffectedSpaces []string `json:"spaces,omitempty"`
	AffectedLogins []string `json:"-"` // login names of the owners and members of AffectedSpaces
	// TechnicalDetails holds diagnostics for a technically skilled person who helps the user. They may use
	// technical terms.
	TechnicalDetails []string `json:"details,omitempty"`
	// DismissKey identifies a note that each user can hide. It has no spaces, and is empty for a fault
	// that cannot be dismissed.
	DismissKey string `json:"-"`
	// IsForAuthorsOnly is set if the fault concerns only AffectedLogins; see [Report.AuthorFaults].
	IsForAuthorsOnly bool `json:"-"`
}

// IsSuggestion reports whether the fault describes a possible improvement instead of a problem.
func (f Fault) IsSuggestion() bool { return f.Code == CodeTooFewHouses }

// affectsUser reports whether the fault concerns a space of which the user with the given login
// name is the owner or a member.
func (f Fault) affectsUser(login string) bool {
	return !f.IsForAuthorsOnly && slices.Contains(f.AffectedSpaces, login) || slices.Contains(f.AffectedLogins, login)
}

// mayMeanDataLoss reports whether data is lost, or nobody can tell whether it is, while the fault
// lasts.
func (f Fault) mayMeanDataLoss() bool {
	return slices.Contains([]FaultCode{
		CodeJournalDamaged, CodeRaftLogSalvaged, CodeCatalogLoss, CodeRollbackDataLost, CodeDataMissing, CodeNoCopyLeft, CodeWritesStranded,
		CodeLastWritesUnknown, CodeIsolated, CodePartitioned, CodeHouseOffline, CodeHouseLongOffline, CodeRollbackNotCaughtUp,
		CodeRestorePaused,
	}, f.Code)
}

// QualifyNoLossClaim keeps the text of one fault from claiming that nothing is lost while another
// fault says otherwise. If any of faults means that data is or may be lost, it replaces a leading
// "Nothing is lost" in the text lost with "This by itself loses nothing".
func QualifyNoLossClaim(tr *i18n.Translator, faults []Fault, lost string) string {
	if rest, ok := strings.CutPrefix(lost, tr.Translate("lost.nothing")); ok && slices.ContainsFunc(faults, Fault.mayMeanDataLoss) {
		return tr.Translate("lost.not-by-this") + rest
	}
	return lost
}

// TheftDisplayPeriod is how long the web pages keep mentioning a stolen box.
const TheftDisplayPeriod = 30 * 24 * time.Hour

// Codes of the faults that redhen detects.
const (
	CodeIsolated               FaultCode = "alone"
	CodePartitioned            FaultCode = "apart"
	CodeDataMissing            FaultCode = "bytes-missing"
	CodeStoppedOnNewerFormat   FaultCode = "stopped-newer"
	CodeStoppedOnDamage        FaultCode = "stopped-damaged"
	CodeReplicaStopped         FaultCode = "stopped"
	CodeRaftLogDamaged         FaultCode = "log-damaged"
	CodeRaftLogRepairBlocked   FaultCode = "log-damaged-alone"
	CodeCatalogLoss            FaultCode = "list-loss"
	CodeRaftLogSalvaged        FaultCode = "log-salvaged"
	CodeDiskFull               FaultCode = "disk-full"
	CodeHouseOffline           FaultCode = "house-away"
	CodeSingleHouse            FaultCode = "one-house"
	CodeWritesUnreplicated     FaultCode = "writes-waiting"
	CodeWritesStranded         FaultCode = "writes-stranded"
	CodeLastWritesUnknown      FaultCode = "last-writes-unknown"
	CodeReplicasSyncing        FaultCode = "copies-growing"
	CodeReplicasNotVoting      FaultCode = "copies-fresh"
	CodeReplicationUnknown     FaultCode = "not-known"
	CodeRemovalPetitionPending FaultCode = "gone-waits"
	CodeDiskNearlyFull         FaultCode = "disk-nearly-full"
	CodeClockSkew              FaultCode = "clock-wrong"
	CodeTrafficCapNear         FaultCode = "traffic-low"
	CodeTrafficCapReached      FaultCode = "traffic-cap"
	CodeMaintenanceError       FaultCode = "housekeeping"
	CodeTooFewHouses           FaultCode = "too-few-houses"
	CodeChunksRepaired         FaultCode = "mended"
	CodeStateRebuilt           FaultCode = "list-mended"
	CodeRaftLogRepaired        FaultCode = "log-mended"
	CodeNotInternetReachable   FaultCode = "nobody-outside"
	CodeThisBoxExpelled        FaultCode = "given-up"
	CodeRejoinRequested        FaultCode = "box-is-back"
	CodeSplitBrain             FaultCode = "two-sides"
	CodeSplitBrainSideChosen   FaultCode = "two-sides-picked"
	CodeStateCorrupt           FaultCode = "list-rotten"
	CodeJournalDamaged         FaultCode = "unsent-damaged"
	CodeJournalRepaired        FaultCode = "unsent-mended"
	CodeScrubOverdue           FaultCode = "not-checked"
	CodeDrillFailed            FaultCode = "drill-failed"
	CodeHouseLongOffline       FaultCode = "house-silent"
	CodeBoxesSeemInSameHouse   FaultCode = "same-house"
	CodeBoxStolen              FaultCode = "box-stolen"
	CodeUnlockApproval         FaultCode = "unlock-approval"
	CodeBackupCodeUnsaved      FaultCode = "backup-code-unsaved"
	CodeBackupFull             FaultCode = "backup-full"
	CodeBackupOverdue          FaultCode = "backup-overdue"
	CodeBackupDamaged          FaultCode = "backup-damaged"
	CodeBackupRolledBack       FaultCode = "backup-rolled-back"
	CodeBackupShared           FaultCode = "backup-shared"
	CodeBackupPartial          FaultCode = "backup-partial"
	CodeBackupPruningHeld      FaultCode = "backup-pruning-held"
	CodeRestorePaused          FaultCode = "restore-paused"
	CodePartnerOverdue         FaultCode = "partner-overdue"
	CodePartnerPruningHeld     FaultCode = "partner-pruning-held"
	CodeDeviceStopped          FaultCode = "device-stopped"
	CodeManyFilesChanged       FaultCode = "many-changes"
	CodeBoxUnprotected         FaultCode = "box-unprotected"

	// These faults concern houses that refuse to store a replica or have no disk space for it.
	CodeNoCopyLeft              FaultCode = "no-copy"
	CodeLastCopy                FaultCode = "last-copy"
	CodeReplicasRefused         FaultCode = "copies-refused"
	CodeEvictionPending         FaultCode = "copy-goes"
	CodeLastCopyEvictionPending FaultCode = "last-copy-goes"
	CodeNoSpaceForSecondCopy    FaultCode = "last-room"
	CodeNoSpaceForCopy          FaultCode = "copies-no-room"

	// These faults concern disks that lost writes after confirming them.
	CodeRollbackNotCaughtUp FaultCode = "card-behind"
	CodeIgnoredByPeer       FaultCode = "card-estranged"
	CodeRollbackDataLost    FaultCode = "card-lost"
	CodeRollbackRecovered   FaultCode = "card-forgot"
	CodeReplicaDiverged     FaultCode = "copies-differ"
	CodeDivergenceResolved  FaultCode = "copies-differed"

	// These faults concern boxes that run an older release.
	CodeBoxOutdated        FaultCode = "old-box"
	CodeSelfTooOldToRejoin FaultCode = "old-here"
	CodeRejoinerOutdated   FaultCode = "old-is-back"
	CodeJoinerOutdated     FaultCode = "old-joiner"
	CodeGiftBoxOutdated    FaultCode = "old-gift"

	// These faults concern the hardware of the box.
	CodeDiskReadOnly        FaultCode = "disk-read-only"
	CodeDiskDropouts        FaultCode = "disk-dropouts"
	CodeInodesExhausted     FaultCode = "inodes-full"
	CodeInodesLow           FaultCode = "inodes-nearly-full"
	CodeDiskWorn            FaultCode = "disk-worn"
	CodeDiskErrors          FaultCode = "disk-faults"
	CodeOverheating         FaultCode = "hot"
	CodePowerLow            FaultCode = "power-low"
	CodePowerWasLow         FaultCode = "power-was-low"
	CodeUSBPowerLimited     FaultCode = "usb-power-limited"
	CodeUSBOverCurrent      FaultCode = "usb-over-current"
	CodeClockUnset          FaultCode = "clock-unset"
	CodeBetterDiskAvailable FaultCode = "better-disk"
	CodeCardSettingsInvalid FaultCode = "card-settings"
	CodeUpdateAvailable     FaultCode = "update-available"
	CodeReleaseOld          FaultCode = "release-old"
	CodeStateFileRepaired   FaultCode = "note-mended"
	CodeWifiJoinFailed      FaultCode = "wifi"
	CodeWifiWeak            FaultCode = "wifi-weak"
)

// CodeThisBoxDeparted means that this box has split from its circle or was declared stolen.
const CodeThisBoxDeparted FaultCode = "box-out"

// Codes of the faults that keep users from reaching the circle from the internet.
const (
	CodeDNSTokenRefused       FaultCode = "name-token"
	CodeDNSTokenStolen        FaultCode = "name-token-stolen"
	CodeDNSUpdateFailed       FaultCode = "name-not-written"
	CodeDomainUnreachable     FaultCode = "name-not-reached"
	CodeDomainPointsElsewhere FaultCode = "name-elsewhere"
	CodeUnknownCertificate    FaultCode = "unknown-certificate"
	CodeCAAChanged            FaultCode = "caa-changed"
	CodeCertRenewalOverdue    FaultCode = "certificate"
	CodeNoCertificate         FaultCode = "no-certificate"
	CodeServiceDown           FaultCode = "service-down"
	CodeServiceUnsaved        FaultCode = "service-unsaved"
	CodeProgramNearlyFull     FaultCode = "program-nearly-full"
	CodeContainerFailing      FaultCode = "container-failing"
	CodeProgramNoStandby      FaultCode = "program-no-standby"
	CodeProgramOneHouse       FaultCode = "program-one-house"
	CodeRelayNearLimit        FaultCode = "relay-limit"
)
