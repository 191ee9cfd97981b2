package rules

import (
	"slices"
	"time"

	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// faultRule defines one kind of fault and how to detect it. The fault's texts have the translation
// keys "fault.CODE.what", "fault.CODE.do" and so on. The function find returns one finding for each
// occurrence of the fault, with the values for the {name} placeholders in those texts.
type faultRule struct {
	code     status.FaultCode
	severity status.Severity
	find     func(*ruleContext) []finding
}

// finding is one occurrence of a fault, before it is translated.
type finding struct {
	messageArgs      map[string]string
	since            time.Time
	technicalDetails []string
	affectedSpaces   []string
	affectedLogins   []string
	alertSubject     string // tells the alerts of one code apart, where no house, box or space does
	messageVariant   string // selects the alternative wording "fault.CODE.PART.VARIANT" if that key exists
	dismissKey       string // see [status.Fault.DismissKey]
	pluralCount      int    // selects the plural form of the texts; zero if they have none
	// isForAuthorsOnly becomes [status.Fault.IsForAuthorsOnly].
	isForAuthorsOnly bool
	// relayOutage, unless it is zero, adds its reason to the description and replaces the advice.
	relayOutage status.ConnectivityDiagnosis
}

// ruleContext is the input of the functions that detect faults. It holds the collected facts,
// lookup tables for them, and the report as far as it has been built.
type ruleContext struct {
	Facts
	index  *factIndex
	report *status.Report
	// committedIndex indexes the facts without the waiting writes. It is built when it is first needed.
	committedIndex *factIndex
}

// FaultCatalog returns one fault of every kind that redhen can detect, most severe first. Their
// texts contain the raw {name} placeholders, which are filled in only for a fault that has
// occurred.
func FaultCatalog(tr *i18n.Translator) []status.Fault {
	var list []status.Fault
	for _, r := range faultRules() {
		list = append(list, r.toFault(tr, finding{}))
	}
	return list
}

// findFaults runs all fault rules and returns the faults, most severe first.
func findFaults(s *ruleContext) []status.Fault {
	faults := []status.Fault{}
	for _, r := range faultRules() {
		for _, f := range r.find(s) {
			faults = append(faults, r.toFault(s.Translator, s.withAuthors(r.code, f)))
		}
	}
	for i, f := range faults {
		faults[i].DataLossText = status.QualifyNoLossClaim(s.Translator, faults, f.DataLossText)
	}
	slices.SortStableFunc(faults, func(a, b status.Fault) int { return int(b.Severity) - int(a.Severity) })
	return faults
}

// toFault converts f, one occurrence that this rule detected, to a Fault with translated texts.
func (r faultRule) toFault(tr *i18n.Translator, f finding) status.Fault {
	var pairs []any
	for k, v := range f.messageArgs {
		pairs = append(pairs, k, v)
	}
	if f.pluralCount > 0 {
		pairs = append(pairs, "n", f.pluralCount)
	}
	text := func(part string) string {
		key := "fault." + string(r.code) + "." + part
		if other := key + "." + f.messageVariant; tr.HasMessage(other) {
			key = other
		}
		return i18n.Capitalize(tr.Translate(key, pairs...))
	}
	description, action := text("what"), text("do")
	if d := f.relayOutage; d.Code != "" {
		description += " " + d.Reason
		action = d.SuggestedAction
	}
	return status.Fault{Code: r.code, Severity: r.severity, Since: f.since, TechnicalDetails: f.technicalDetails, AffectedSpaces: f.affectedSpaces, AffectedLogins: f.affectedLogins,
		Description: description, DataLossText: text("lost"), SelfHealingText: text("heals"), SuggestedAction: action, WhoCanHelpText: text("help"),
		DismissKey: f.dismissKey, IsForAuthorsOnly: f.isForAuthorsOnly}
}

// faultRules returns the rules for all faults that redhen detects. Among rules of the same
// severity, earlier ones take precedence.
func faultRules() []faultRule {
	return withDepartureRule(slices.Concat(criticalRules(), hardwareCriticalRules(), warningRules(), publicNameRules(), programRules(), backupRules(), hardwareWarningRules(), infoRules(), hardwareInfoRules()))
}

func criticalRules() []faultRule {
	return []faultRule{
		{code: status.CodeThisBoxExpelled, severity: status.SeverityCritical, find: findExpulsion},
		{code: status.CodeSplitBrain, severity: status.SeverityCritical, find: findSplitBrain(false)},
		{code: status.CodeDataMissing, severity: status.SeverityCritical, find: findMissingData},
		{code: status.CodeNoCopyLeft, severity: status.SeverityCritical, find: findLostSpaces},
		{code: status.CodeWritesStranded, severity: status.SeverityCritical, find: findStrandedWrites},
		{code: status.CodeLastCopyEvictionPending, severity: status.SeverityCritical, find: findEvictions(true)},
		{code: status.CodeLastCopy, severity: status.SeverityCritical, find: findSpacesWithOneCopyLeft},
		{code: status.CodeNoSpaceForSecondCopy, severity: status.SeverityCritical, find: findFullHouses(true)},
		{code: status.CodeDiskFull, severity: status.SeverityCritical, find: findLowDiskSpace(true)},
		{code: status.CodeRollbackNotCaughtUp, severity: status.SeverityCritical, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.StillBehind })},
		{code: status.CodeIgnoredByPeer, severity: status.SeverityCritical, find: findBoxesIgnoringThisBox},
		{code: status.CodeIsolated, severity: status.SeverityCritical, find: findIsolation},
		{code: status.CodePartitioned, severity: status.SeverityCritical, find: findPartitionedSpaces},
		{code: status.CodeUnknownCertificate, severity: status.SeverityCritical, find: findUnknownCertificates},
	}
}

func warningRules() []faultRule {
	return []faultRule{
		{code: status.CodeUnlockApproval, severity: status.SeverityWarning, find: findUnlockRequests},
		{code: status.CodeManyFilesChanged, severity: status.SeverityWarning, find: findBursts},
		{code: status.CodeDeviceStopped, severity: status.SeverityWarning, find: findStoppedDevices},
		{code: status.CodeSplitBrainSideChosen, severity: status.SeverityWarning, find: findSplitBrain(true)},
		{code: status.CodeRollbackDataLost, severity: status.SeverityWarning, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.Unrecoverable })},
		{code: status.CodeReplicaDiverged, severity: status.SeverityWarning, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.HasUnmergedBranch })},
		{code: status.CodeRejoinRequested, severity: status.SeverityWarning, find: findRejoinRequests(false)},
		{code: status.CodeSelfTooOldToRejoin, severity: status.SeverityWarning, find: findSelfTooOldToRejoin},
		{code: status.CodeRejoinerOutdated, severity: status.SeverityWarning, find: findRejoinRequests(true)},
		{code: status.CodeGiftBoxOutdated, severity: status.SeverityWarning, find: findOutdatedJoiners(true)},
		{code: status.CodeJournalDamaged, severity: status.SeverityWarning, find: findDamagedJournals},
		{code: status.CodeCatalogLoss, severity: status.SeverityWarning, find: findCatalogLoss},
		{code: status.CodeStateCorrupt, severity: status.SeverityWarning, find: findMaintenanceErrors(true)},
		{code: status.CodeRaftLogRepairBlocked, severity: status.SeverityWarning, find: findLostRaftLogs(true)},
		{code: status.CodeRaftLogDamaged, severity: status.SeverityWarning, find: withSingleBoxVariant(findLostRaftLogs(false))},
		{code: status.CodeRaftLogSalvaged, severity: status.SeverityWarning, find: findSalvagedRaftLogs},
		{code: status.CodeStoppedOnNewerFormat, severity: status.SeverityWarning, find: findStoppedReplicas(raftnode.FailureNewerFormat)},
		{code: status.CodeStoppedOnDamage, severity: status.SeverityWarning, find: withSingleBoxVariant(findStoppedReplicas(raftnode.FailureStateCorrupt))},
		{code: status.CodeReplicaStopped, severity: status.SeverityWarning, find: findStoppedReplicas(raftnode.FailureOther)},
		{code: status.CodeHouseLongOffline, severity: status.SeverityWarning, find: findLongOutages},
		{code: status.CodeHouseOffline, severity: status.SeverityWarning, find: findOfflineHouses},
		{code: status.CodeSingleHouse, severity: status.SeverityWarning, find: findSingleHouse},
		{code: status.CodeEvictionPending, severity: status.SeverityWarning, find: findEvictions(false)},
		{code: status.CodeReplicasRefused, severity: status.SeverityWarning, find: findRefusedReplicas},
		{code: status.CodeTrafficCapReached, severity: status.SeverityWarning, find: findTrafficHolds(circlestate.HoldNewContent)},
		{code: status.CodeNoSpaceForCopy, severity: status.SeverityWarning, find: findFullHouses(false)},
		{code: status.CodeWritesUnreplicated, severity: status.SeverityWarning, find: findUnreplicatedWrites},
		{code: status.CodeReplicasSyncing, severity: status.SeverityWarning, find: findSyncingReplicas},
		{code: status.CodeReplicasNotVoting, severity: status.SeverityWarning, find: findNonVotingReplicas},
		{code: status.CodeReplicationUnknown, severity: status.SeverityWarning, find: findUnknownReplication},
		{code: status.CodeRemovalPetitionPending, severity: status.SeverityWarning, find: findPendingRemovalPetitions},
		{code: status.CodeDiskNearlyFull, severity: status.SeverityWarning, find: findLowDiskSpace(false)},
		{code: status.CodeClockSkew, severity: status.SeverityWarning, find: findClockSkew},
		{code: status.CodeDrillFailed, severity: status.SeverityWarning, find: findFailedDrill},
		{code: status.CodeMaintenanceError, severity: status.SeverityWarning, find: findMaintenanceErrors(false)},
	}
}

func infoRules() []faultRule {
	return []faultRule{
		{code: status.CodeBoxStolen, severity: status.SeverityInfo, find: findStolenBoxes},
		{code: status.CodeLastWritesUnknown, severity: status.SeverityInfo, find: findUnknownLastWrites},
		{code: status.CodeBoxUnprotected, severity: status.SeverityInfo, find: findUnprotectedBoxes},
		{code: status.CodeRollbackRecovered, severity: status.SeverityInfo, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.RolledBack && !c.StillBehind && !c.Unrecoverable })},
		{code: status.CodeDivergenceResolved, severity: status.SeverityInfo, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.Diverged && !c.HasUnmergedBranch })},
		{code: status.CodeBoxesSeemInSameHouse, severity: status.SeverityInfo, find: findSuspectedSameHouseBoxes},
		{code: status.CodeJoinerOutdated, severity: status.SeverityInfo, find: findOutdatedJoiners(false)},
		{code: status.CodeBoxOutdated, severity: status.SeverityInfo, find: findOutdatedBoxes},
		{code: status.CodeUpdateAvailable, severity: status.SeverityInfo, find: findAvailableUpdate},
		{code: status.CodeReleaseOld, severity: status.SeverityInfo, find: findOldRelease},
		{code: status.CodeTooFewHouses, severity: status.SeverityInfo, find: findTooFewHouses},
		{code: status.CodeTrafficCapNear, severity: status.SeverityInfo, find: findTrafficHolds(circlestate.HoldExtraCopies)},
		{code: status.CodeChunksRepaired, severity: status.SeverityInfo, find: findRepairedChunks},
		{code: status.CodeStateRebuilt, severity: status.SeverityInfo, find: findRebuiltReplicaStates},
		{code: status.CodeRaftLogRepaired, severity: status.SeverityInfo, find: findRepairedRaftLogs},
		{code: status.CodeJournalRepaired, severity: status.SeverityInfo, find: findRepairedJournals},
		{code: status.CodeScrubOverdue, severity: status.SeverityInfo, find: findOverdueScrubs},
		{code: status.CodeNotInternetReachable, severity: status.SeverityInfo, find: findNoInternetReachableBox},
	}
}

// hardwareCriticalRules returns the critical fault rules for the machine that this box runs on.
func hardwareCriticalRules() []faultRule {
	return []faultRule{
		{code: status.CodeDiskReadOnly, severity: status.SeverityCritical, find: findReadOnlyDisk},
		{code: status.CodeInodesExhausted, severity: status.SeverityCritical, find: findInodeShortage(true)},
	}
}

func hardwareWarningRules() []faultRule {
	return []faultRule{
		{code: status.CodeClockUnset, severity: status.SeverityWarning, find: findUnsetClock},
		{code: status.CodeDiskWorn, severity: status.SeverityWarning, find: findWornDisk},
		{code: status.CodeDiskDropouts, severity: status.SeverityWarning, find: findDiskDropouts},
		{code: status.CodeInodesLow, severity: status.SeverityWarning, find: findInodeShortage(false)},
		{code: status.CodeOverheating, severity: status.SeverityWarning, find: findOverheating},
		{code: status.CodePowerLow, severity: status.SeverityWarning, find: findUnderVoltage},
	}
}

func hardwareInfoRules() []faultRule {
	return []faultRule{
		{code: status.CodeDiskErrors, severity: status.SeverityInfo, find: withSingleBoxVariant(findDiskErrors)},
		{code: status.CodePowerWasLow, severity: status.SeverityInfo, find: findPastUnderVoltage},
		{code: status.CodeUSBPowerLimited, severity: status.SeverityInfo, find: findLimitedUSBPower},
		{code: status.CodeUSBOverCurrent, severity: status.SeverityInfo, find: findUSBOverCurrent},
		{code: status.CodeBetterDiskAvailable, severity: status.SeverityInfo, find: findBetterDisk},
		{code: status.CodeWifiJoinFailed, severity: status.SeverityInfo, find: findWifiJoinError},
		{code: status.CodeWifiWeak, severity: status.SeverityInfo, find: findWeakWifi},
		{code: status.CodeCardSettingsInvalid, severity: status.SeverityInfo, find: findCardSettingsProblems},
		{code: status.CodeStateFileRepaired, severity: status.SeverityInfo, find: findRepairedStateFiles},
	}
}

// publicNameRules returns the fault rules for the public name, its certificate and services.
func publicNameRules() []faultRule {
	return []faultRule{
		{code: status.CodeCAAChanged, severity: status.SeverityWarning, find: findChangedCAA},
		{code: status.CodeDNSTokenStolen, severity: status.SeverityWarning, find: findPublicNameProblem("stolen")},
		{code: status.CodeDNSTokenRefused, severity: status.SeverityWarning, find: findPublicNameProblem("token")},
		{code: status.CodeDNSUpdateFailed, severity: status.SeverityWarning, find: findPublicNameProblem("server")},
		{code: status.CodeDomainUnreachable, severity: status.SeverityWarning, find: findPublicNameProblem("nobody")},
		{code: status.CodeDomainPointsElsewhere, severity: status.SeverityWarning, find: findPublicNameProblem("elsewhere")},
		{code: status.CodeRelayNearLimit, severity: status.SeverityWarning, find: findRelaysNearLimit},
		{code: status.CodeCertRenewalOverdue, severity: status.SeverityWarning, find: findOverdueCertRenewal},
		{code: status.CodeNoCertificate, severity: status.SeverityWarning, find: findNoCertificate},
		{code: status.CodeServiceDown, severity: status.SeverityWarning, find: findDownServices},
		{code: status.CodeServiceUnsaved, severity: status.SeverityWarning, find: findUnsavedServices},
	}
}

// withDepartureRule adds, at the front of rules, the fault rule for a box that has split from its
// circle or was declared stolen. Such a box knows nothing about the circle, so the function also
// wraps the other rules to report nothing on that box, except for the rules about its own hardware
// and disk.
func withDepartureRule(rules []faultRule) []faultRule {
	local := slices.Concat(hardwareCriticalRules(), hardwareWarningRules(), hardwareInfoRules(), []faultRule{{code: status.CodeDiskFull}})
	for i, r := range rules {
		if slices.ContainsFunc(local, func(o faultRule) bool { return o.code == r.code }) {
			continue
		}
		rules[i].find = func(s *ruleContext) []finding {
			if s.Departure != nil {
				return nil
			}
			return r.find(s)
		}
	}
	return slices.Insert(rules, 0, faultRule{code: status.CodeThisBoxDeparted, severity: status.SeverityCritical, find: findDeparture})
}
