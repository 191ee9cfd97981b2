//go:build long

package catalog

import "testing"

func TestRewind_RestoresManyRandomHistories(t *testing.T) { testRandomRewinds(t, 60) }

func TestRewind_ToleratesManyImperfectHistories(t *testing.T) { testImperfectRewinds(t, 60) }
