package apiserver_test

import "redhen/appliance/i18n/i18ntest"

func init() { i18ntest.AddMessages("buckets", "files", "handovers", "maintenance", "merges") }
