package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/health/status"
	"redhen/provision/testtier/testkit"
)

func TestDescribeCheck_SaysWhichBackupWouldRestore(t *testing.T) {
	made := time.Date(2026, 10, 14, 3, 0, 0, 0, time.Local)
	b := status.Backup{Kind: "directory", Name: "/mnt/b", BoxName: "mill"}
	b.CheckedBackup = made
	if got := describeCheck(b, made); got != "/mnt/b on mill: The check passed. The backup of 2026-10-14 03:00 would restore whole." {
		t.Errorf("an intact backup: %s", got)
	}
	b.LostFiles = 1
	if got := describeCheck(b, made); !strings.Contains(got, "did not pass.\n  One file") {
		t.Errorf("a lost file: %s", got)
	}
}

func TestPrintBackups_DoesNotDenyTheBackupsThatItLists(t *testing.T) {
	var list backupapi.BackupList
	testkit.Must(t, json.Unmarshal([]byte(`{"targets":[{"kind":"directory","words":"No backup yet.","backups":[{}]}]}`), &list))
	var out strings.Builder
	printBackups(&out, list)
	if !strings.Contains(out.String(), "No new backup since it was added.") {
		t.Errorf("the list is: %s", &out)
	}
}
