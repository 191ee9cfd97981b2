//go:build long

package s3

import "redhen/appliance/i18n/i18ntest"

func init() { i18ntest.AddMessages("buckets") }
