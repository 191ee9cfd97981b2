package status

import "slices"

// Codes of the faults that redhen detects.
const (
	CodeIsolated             FaultCode = "alone"
	CodePartitioned          FaultCode = "apart"
	CodeDataMissing          FaultCode = "bytes-missing"
	CodeStoppedOnNewerFormat FaultCode = "stopped-newer"
	CodeStoppedOnDamage      FaultCode = "stopped-damaged"
	CodeReplicaStopped       FaultCode = "stopped"
	CodeLogDamaged           FaultCode = "log-damaged"
	CodeLogRepairBlocked     FaultCode = "log-damaged-alone"
	CodeCatalogLoss          FaultCode = "list-loss"
	CodeLogSalvaged          FaultCode = "log-salvaged"
	CodeDiskFull             FaultCode = "disk-full"
	CodeHouseOffline         FaultCode = "house-away"
	CodeSingleHouse          FaultCode = "one-house"
	CodeWritesUnreplicated   FaultCode = "writes-waiting"
	CodeReplicasSyncing      FaultCode = "copies-growing"
	CodeReplicasNotVoting    FaultCode = "copies-fresh"
	CodeReplicationUnknown   FaultCode = "not-known"
	CodePetitionPending      FaultCode = "gone-waits"
	CodeDiskNearlyFull       FaultCode = "disk-nearly-full"
	CodeClockSkew            FaultCode = "clock-wrong"
	CodeMaintenanceError     FaultCode = "housekeeping"
	CodeTooFewHouses         FaultCode = "too-few-houses"
	CodeChunksRepaired       FaultCode = "mended"
	CodeStateRebuilt         FaultCode = "list-mended"
	CodeLogRepaired          FaultCode = "log-mended"
	CodeNotInternetReachable FaultCode = "nobody-outside"
	CodeExpelled             FaultCode = "given-up"
	CodeRejoinRequested      FaultCode = "box-is-back"
	CodeSplitBrain           FaultCode = "two-sides"
	CodeSplitBrainSideChosen FaultCode = "two-sides-picked"
	CodeStateCorrupt         FaultCode = "list-rotten"
	CodeJournalDamaged       FaultCode = "unsent-damaged"
	CodeJournalRepaired      FaultCode = "unsent-mended"
	CodeScrubOverdue         FaultCode = "not-checked"
	CodeDrillFailed          FaultCode = "drill-failed"
	CodeHouseLongOffline     FaultCode = "house-silent"
	CodeSameHouse            FaultCode = "same-house"
	CodeBoxStolen            FaultCode = "box-stolen"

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
	CodeGiftOutdated       FaultCode = "old-gift"

	// These faults concern the hardware of the box.
	CodeDiskReadOnly        FaultCode = "disk-read-only"
	CodeDiskWorn            FaultCode = "disk-worn"
	CodeDiskErrors          FaultCode = "disk-faults"
	CodeOverheating         FaultCode = "hot"
	CodePowerLow            FaultCode = "power-low"
	CodePowerWasLow         FaultCode = "power-was-low"
	CodeClockUnset          FaultCode = "clock-unset"
	CodeBetterDiskAvailable FaultCode = "better-disk"
	CodeCardSettingsInvalid FaultCode = "card-settings"
	CodeStateFileRepaired   FaultCode = "note-mended"
	CodeWifiJoinFailed      FaultCode = "wifi"
	CodeWifiWeak            FaultCode = "wifi-weak"
)

// faultRules returns the rules for all faults that redhen detects. Among rules of the same
// severity, earlier ones take precedence.
func faultRules() []faultRule {
	return withDepartureRule(slices.Concat(criticalRules(), hardwareCriticalRules(), warningRules(), publicNameRules(), hardwareWarningRules(), infoRules(), hardwareInfoRules()))
}

func criticalRules() []faultRule {
	return []faultRule{
		{code: CodeExpelled, severity: SeverityCritical, find: findExpulsion},
		{code: CodeSplitBrain, severity: SeverityCritical, find: findSplitBrain(false)},
		{code: CodeDataMissing, severity: SeverityCritical, find: findMissingData},
		{code: CodeNoCopyLeft, severity: SeverityCritical, find: findLostSpaces},
		{code: CodeLastCopyEvictionPending, severity: SeverityCritical, find: findEvictions(true)},
		{code: CodeLastCopy, severity: SeverityCritical, find: findLastCopy},
		{code: CodeNoSpaceForSecondCopy, severity: SeverityCritical, find: findFullHouses(true)},
		{code: CodeDiskFull, severity: SeverityCritical, find: findLowDiskSpace(true)},
		{code: CodeRollbackNotCaughtUp, severity: SeverityCritical, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.StillBehind })},
		{code: CodeIgnoredByPeer, severity: SeverityCritical, find: findIgnoringBoxes},
		{code: CodeIsolated, severity: SeverityCritical, find: findIsolation},
		{code: CodePartitioned, severity: SeverityCritical, find: findPartitionedSpaces},
	}
}

func warningRules() []faultRule {
	return []faultRule{
		{code: CodeSplitBrainSideChosen, severity: SeverityWarning, find: findSplitBrain(true)},
		{code: CodeRollbackDataLost, severity: SeverityWarning, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.Unrecoverable })},
		{code: CodeReplicaDiverged, severity: SeverityWarning, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.HasUnmergedBranch })},
		{code: CodeRejoinRequested, severity: SeverityWarning, find: findRejoinRequests(false)},
		{code: CodeSelfTooOldToRejoin, severity: SeverityWarning, find: findSelfTooOldToRejoin},
		{code: CodeRejoinerOutdated, severity: SeverityWarning, find: findRejoinRequests(true)},
		{code: CodeGiftOutdated, severity: SeverityWarning, find: findOutdatedJoiners(true)},
		{code: CodeJournalDamaged, severity: SeverityWarning, find: findDamagedJournals},
		{code: CodeCatalogLoss, severity: SeverityWarning, find: findCatalogLoss},
		{code: CodeStateCorrupt, severity: SeverityWarning, find: findMaintenanceErrors(isStateCorruptError)},
		{code: CodeLogRepairBlocked, severity: SeverityWarning, find: findLostLogs(true)},
		{code: CodeLogDamaged, severity: SeverityWarning, find: withSingleBoxVariant(findLostLogs(false))},
		{code: CodeLogSalvaged, severity: SeverityWarning, find: findSalvagedLogs},
		{code: CodeStoppedOnNewerFormat, severity: SeverityWarning, find: findStoppedReplicas(isNewerFormatError)},
		{code: CodeStoppedOnDamage, severity: SeverityWarning, find: withSingleBoxVariant(findStoppedReplicas(isStateDamagedError))},
		{code: CodeReplicaStopped, severity: SeverityWarning, find: findStoppedReplicas(isOtherStopError)},
		{code: CodeHouseLongOffline, severity: SeverityWarning, find: findLongOutages},
		{code: CodeHouseOffline, severity: SeverityWarning, find: findOfflineHouses},
		{code: CodeSingleHouse, severity: SeverityWarning, find: findSingleHouse},
		{code: CodeEvictionPending, severity: SeverityWarning, find: findEvictions(false)},
		{code: CodeReplicasRefused, severity: SeverityWarning, find: findRefusedReplicas},
		{code: CodeNoSpaceForCopy, severity: SeverityWarning, find: findFullHouses(false)},
		{code: CodeWritesUnreplicated, severity: SeverityWarning, find: findUnreplicatedWrites},
		{code: CodeReplicasSyncing, severity: SeverityWarning, find: findSyncingReplicas},
		{code: CodeReplicasNotVoting, severity: SeverityWarning, find: findNonVotingReplicas},
		{code: CodeReplicationUnknown, severity: SeverityWarning, find: findUnknownReplication},
		{code: CodePetitionPending, severity: SeverityWarning, find: findPetitions},
		{code: CodeDiskNearlyFull, severity: SeverityWarning, find: findLowDiskSpace(false)},
		{code: CodeClockSkew, severity: SeverityWarning, find: findClockSkew},
		{code: CodeDrillFailed, severity: SeverityWarning, find: findFailedDrill},
		{code: CodeMaintenanceError, severity: SeverityWarning, find: findMaintenanceErrors(isOtherMaintenanceError)},
	}
}

func infoRules() []faultRule {
	return []faultRule{
		{code: CodeBoxStolen, severity: SeverityInfo, find: findStolenBoxes},
		{code: CodeRollbackRecovered, severity: SeverityInfo, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.RolledBack && !c.StillBehind && !c.Unrecoverable })},
		{code: CodeDivergenceResolved, severity: SeverityInfo, find: findDiskRollbacks(func(c rollbackStatus) bool { return c.Diverged && !c.HasUnmergedBranch })},
		{code: CodeSameHouse, severity: SeverityInfo, find: findSuspectedSameHouseBoxes},
		{code: CodeJoinerOutdated, severity: SeverityInfo, find: findOutdatedJoiners(false)},
		{code: CodeBoxOutdated, severity: SeverityInfo, find: findOutdatedBoxes},
		{code: CodeTooFewHouses, severity: SeverityInfo, find: findTooFewHouses},
		{code: CodeChunksRepaired, severity: SeverityInfo, find: findRepairedChunks},
		{code: CodeStateRebuilt, severity: SeverityInfo, find: findRebuiltStates},
		{code: CodeLogRepaired, severity: SeverityInfo, find: findRepairedLogs},
		{code: CodeJournalRepaired, severity: SeverityInfo, find: findRepairedJournals},
		{code: CodeScrubOverdue, severity: SeverityInfo, find: findOverdueScrubs},
		{code: CodeNotInternetReachable, severity: SeverityInfo, find: findNoInternetReachableBox},
	}
}
