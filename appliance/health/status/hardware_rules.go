package status

// hardwareCriticalRules returns the critical fault rules for the machine that this box runs on.
func hardwareCriticalRules() []faultRule {
	return []faultRule{
		{code: CodeDiskReadOnly, severity: SeverityCritical, find: findReadOnlyDisk},
	}
}

func hardwareWarningRules() []faultRule {
	return []faultRule{
		{code: CodeClockUnset, severity: SeverityWarning, find: findUnsetClock},
		{code: CodeDiskWorn, severity: SeverityWarning, find: findWornDisk},
		{code: CodeOverheating, severity: SeverityWarning, find: findOverheating},
		{code: CodePowerLow, severity: SeverityWarning, find: findUnderVoltage(true)},
	}
}

func hardwareInfoRules() []faultRule {
	return []faultRule{
		{code: CodeDiskErrors, severity: SeverityInfo, find: withSingleBoxVariant(findDiskErrors)},
		{code: CodePowerWasLow, severity: SeverityInfo, find: findUnderVoltage(false)},
		{code: CodeBetterDiskAvailable, severity: SeverityInfo, find: findBetterDisk},
		{code: CodeWifiJoinFailed, severity: SeverityInfo, find: findWifiJoinError},
		{code: CodeWifiWeak, severity: SeverityInfo, find: findWeakWifi},
		{code: CodeCardSettingsInvalid, severity: SeverityInfo, find: findCardSettingsProblems},
		{code: CodeStateFileRepaired, severity: SeverityInfo, find: findRepairedStateFiles},
	}
}
