package main

import (
	"strings"
	"testing"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/i18n"
)

// Without --dry-run, the command prints only the result, so that must have the warnings too.
func TestDescribeRecovery_HasTheWarningsOfThePage(t *testing.T) {
	for state, keys := range map[backupapi.RecoveryState][]string{
		backupapi.RecoveryOffered: {"recovery.hides-photos", "recovery.with-deleted"},
		backupapi.RecoveryDone:    {"recovery.hides-photos", "recovery.done-with-deleted", "recovery.afterwards"},
	} {
		said := describeRecovery(backupapi.BackupRecovery{Offers: []backupapi.RecoveryOffer{{State: state, MayHaveDeleted: true}}})
		for _, key := range keys {
			if !strings.Contains(said, i18n.English().Translate(key)) {
				t.Errorf("an offer that is %s lacks %s: %s", state, key, said)
			}
		}
	}
}
