package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/sleep"
)

func (a *app) backupFetchCommand() *cobra.Command {
	var date, backupID string
	cmd := &cobra.Command{
		Use: "fetch LOGIN PATH", Short: "Copy a folder, file or album from a backup into a new folder in its owner's files", Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			r := backupapi.BackupFetchRequest{As: account.NormalizeLoginName(args[0]), Path: args[1], Backup: backupID}
			if r.Before = time.Now().Add(time.Hour); date != "" { // the box that made the backup has another clock
				if r.Before, err = endOfDate(date); err != nil {
					return err
				}
			}
			f, err := backupapi.BackupFetch{IsRunning: true}, backupapi.StartBackupFetch.Run(cmd.Context(), a.apiClient(), r)
			progress := a.newProgressLine()
			for err == nil && f.IsRunning {
				showFetchProgress(progress, f)
				if err = sleep.For(cmd.Context(), 200*time.Millisecond); err == nil {
					f, err = backupapi.GetBackupFetch.Call(cmd.Context(), a.apiClient(), api.UserRequest{As: r.As})
				}
			}
			progress.clear()
			if err != nil {
				return err
			}
			return a.printBackupFetch(f)
		},
	}
	cmd.Flags().StringVar(&date, "date", "", "use the last backup up to this day, or day and time (default: the newest)")
	cmd.Flags().StringVar(&backupID, "backup", "", backupIDUsage)
	cmd.MarkFlagsMutuallyExclusive("date", "backup")
	return a.withOwnLogin(cmd, nil)
}

func showFetchProgress(line *progressLine, f backupapi.BackupFetch) {
	if f.Folder == "" {
		line.show("Opening the backup …")
		return
	}
	line.show("Copying: %s done, %s read …", pluralize(f.Files, "file"), i18n.English().FormatBytes(f.Bytes))
}

func (a *app) printBackupFetch(f backupapi.BackupFetch) error {
	text := fmt.Sprintf("Copied %s from the backup of %s to %s.", pluralize(f.Files, "file"), f.BackupTime.Local().Format("2006-01-02 15:04"), f.Folder)
	switch {
	case f.Failure != "":
		message := f.Failure
		if f.Files > 0 {
			message = text + "\n" + message
		}
		if len(f.Missing) > 0 {
			message += "\n" + describeMissingFiles(f)
		}
		return &api.Error{Code: "backup-fetch", Message: message}
	case f.Folder == "":
		return errors.New("the box restarted; repeat the command to copy the rest")
	case f.MissingCount > 0:
		return &api.Error{Code: "backup-fetch", Message: text + "\n" + describeMissingFiles(f)}
	}
	return a.printResult(f, func(w io.Writer) { fmt.Fprintln(w, text) })
}

// describeMissingFiles lists the files that the backup could not supply.
func describeMissingFiles(f backupapi.BackupFetch) string {
	reason := "Damaged or missing in this backup"
	if f.IsIncomplete {
		reason = "Not backed up yet in this incomplete backup"
	}
	return fmt.Sprintf("%s (%d):\n  %s", reason, f.MissingCount, strings.Join(f.Missing, "\n  "))
}

// endOfDate returns the end of a typed day in this computer's time zone. If a time follows the day, it
// returns the end of that minute or second.
func endOfDate(typed string) (time.Time, error) {
	if day, ok := userinput.Date(typed); ok {
		return time.Date(day.Year(), day.Month(), day.Day()+1, 0, 0, 0, 0, time.Local), nil
	}
	words := strings.Fields(typed)
	for i := range words {
		day, isDay := userinput.Date(strings.Join(words[:i], " "))
		clock, isClock := userinput.TimeOfDay(strings.Join(words[i:], " "))
		if !isDay || !isClock {
			continue
		}
		length := time.Minute
		if strings.Count(typed, ":") == 2 {
			length = time.Second
		}
		start := time.Date(day.Year(), day.Month(), day.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, time.Local)
		return start.Add(length), nil
	}
	return time.Time{}, &usageError{fmt.Errorf(`--date %q is not a day such as 2026-12-28, or a time such as "2026-12-28 14:30"`, typed)}
}
