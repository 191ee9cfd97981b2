package merges_test

import "redhen/appliance/i18n/i18ntest"

func init() { i18ntest.AddMessages("merges", "splits") }
