package rules

import (
	"redhen/appliance/health/facts"
	"redhen/appliance/health/status"
)

// programRules returns the fault rules for hosted programs that still answer.
func programRules() []faultRule {
	isNearlyFull := func(p facts.Program) bool { return p.IsNearlyFull }
	lacksStandby := func(p facts.Program) bool { return p.LacksStandby }
	isBoundToOneHouse := func(p facts.Program) bool { return p.IsBoundToOneHouse }
	return []faultRule{
		{code: status.CodeProgramNearlyFull, severity: status.SeverityWarning, find: findPrograms(isNearlyFull)},
		{code: status.CodeContainerFailing, severity: status.SeverityWarning, find: findFailingContainers},
		{code: status.CodeProgramNoStandby, severity: status.SeverityWarning, find: findPrograms(lacksStandby)},
		{code: status.CodeProgramOneHouse, severity: status.SeverityInfo, find: findPrograms(isBoundToOneHouse)},
	}
}

func findPrograms(matches func(facts.Program) bool) func(*ruleContext) []finding {
	return func(s *ruleContext) (found []finding) {
		for _, p := range s.Programs {
			if matches(p) {
				found = append(found, findServices(s, []string{p.Name})...)
			}
		}
		return found
	}
}

// findFailingContainers returns one finding for each program, so that a database and the containers that
// fail without it cause one alert.
func findFailingContainers(s *ruleContext) (found []finding) {
	for _, p := range s.Programs {
		if len(p.FailingContainers) == 0 {
			continue
		}
		for _, f := range findServices(s, []string{p.Name}) {
			f.messageArgs["containers"] = s.Translator.JoinList(p.FailingContainers)
			if !p.HasSeveralContainers {
				f.messageVariant = "single"
			}
			found = append(found, f)
		}
	}
	return found
}
