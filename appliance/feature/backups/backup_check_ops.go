package backups

import (
	"context"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
)

// backupCheckProgressInterval separates the lines about the progress of a check.
const backupCheckProgressInterval = 2 * time.Second

func (s Backups) check(_ context.Context, by api.Caller, in backupapi.RunBackupRequest) (api.Job[backupapi.BackupProgress], error) {
	return s.forTargets(in, func(ctx context.Context, id string, send func(backupapi.BackupProgress)) (status.Backup, error) {
		return s.checkOne(ctx, by, id, send)
	})
}

// checkOne checks a target. It sends the target's status every few seconds, and last with the lost files.
func (s Backups) checkOne(ctx context.Context, by api.Caller, id string, send func(backupapi.BackupProgress)) (status.Backup, error) {
	done := make(chan error, 1)
	go func() { done <- s.Service.Check(ctx, id) }()
	for {
		select {
		case err := <-done:
			b := s.statusOf(by, id)
			b.IsChecking = false
			if err == nil || b.LostFiles > 0 {
				send(backupapi.BackupProgress{Current: &b, LostPaths: s.lostPaths(by, id)})
			}
			return b, err
		case <-time.After(backupCheckProgressInterval):
			b := s.statusOf(by, id)
			b.IsChecking = true // another box may be doing the work
			send(backupapi.BackupProgress{Current: &b})
		}
	}
}

// statusOf returns the status of a target, which is empty if the target was removed.
func (s Backups) statusOf(by api.Caller, id string) status.Backup {
	for _, b := range s.Service.Report(by.Translator) {
		if b.ID == id {
			return b
		}
	}
	return status.Backup{}
}

// lostPaths names other people's files only to a caller who is at the box, and can read them anyway.
func (s Backups) lostPaths(by api.Caller, id string) []string {
	return s.Service.LostPaths(id, func(owner string) bool {
		account, err := s.Circle.Account(owner)
		return by.IsAtMachine() || err == nil && account.ID == by.Account
	})
}
