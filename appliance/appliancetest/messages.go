package appliancetest

import (
	"redhen/appliance/core"
	"redhen/appliance/i18n/i18ntest"
)

// withMessages returns a list that also adds the messages of its features to package i18n, as
// package appliance does for the product. It adds them while the box opens, before any feature runs.
func withMessages(list core.FeatureList) core.FeatureList {
	newModules := list.New
	if newModules == nil {
		return list
	}
	list.New = func(c *core.Core) []core.Module {
		modules := newModules(c)
		for _, m := range modules {
			i18ntest.AddMessages(m.Contribution().Name)
		}
		return modules
	}
	return list
}
