//go:build (e2e && night) || e2e || night

package clients

import "redhen/appliance/i18n/i18ntest"

func init() { i18ntest.AddMessages("alerts", "imports", "losthouse", "maintenance") }
