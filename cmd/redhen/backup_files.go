package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/sleep"
	"redhen/provision/text/collation"
)

// backupIDUsage describes the flag --backup.
const backupIDUsage = "use the backup with this `ID`, which \"redhen backup files\" shows"

func (a *app) backupFilesCommand() *cobra.Command {
	var r backupapi.BackupFilesRequest
	var date string
	cmd := &cobra.Command{
		Use: "files LOGIN [PATH]", Short: "List or search a person's files in all backups, with their dates", Args: cobra.RangeArgs(1, 2),
		Long: "List a folder or the versions of a file, or search by name, in all backups that the box can read.\n" +
			"PATH is in the person's files, or begins with the title of their album, shared folder or website.\n" +
			"To get an entry back, pass its path and backup to \"redhen backup fetch\".",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			r.As = account.NormalizeLoginName(args[0])
			if len(args) > 1 && r.Search != "" || date != "" && r.Backup != "" {
				return &usageError{errors.New("give either PATH or --search, and either --date or --backup")}
			}
			if len(args) > 1 {
				r.Path = args[1]
			}
			if date != "" {
				r.Backup, err = a.findBackupID(cmd.Context(), r.As, date)
			}
			if err != nil {
				return err
			}
			files, err := a.listAllBackupFiles(cmd.Context(), r)
			if err != nil {
				return err
			}
			return a.printBackupFiles(files, r)
		},
	}
	cmd.Flags().StringVar(&r.Search, "search", "", "list the files and folders whose names contain these `WORDS`")
	cmd.Flags().StringVar(&date, "date", "", "read only the last backup up to this day, or day and time (default: all backups)")
	cmd.Flags().StringVar(&r.Backup, "backup", "", backupIDUsage)
	return a.withOwnLogin(cmd, func(_ *cobra.Command, args []string) bool { return len(args) == 1 && strings.Contains(args[0], "/") })
}

// awaitBackupFiles repeats a request until its answer is complete.
func (a *app) awaitBackupFiles(ctx context.Context, r backupapi.BackupFilesRequest) (backupapi.BackupFiles, error) {
	progress := a.newProgressLine()
	defer progress.clear()
	for {
		files, err := backupapi.ListBackupFiles.Call(ctx, a.apiClient(), r)
		if err != nil || !files.IsRunning {
			return files, err
		}
		progress.show("Reading the backups: %d %%, %d found …", files.Percent, len(files.Entries))
		if err := sleep.For(ctx, progressInterval); err != nil {
			return files, err
		}
	}
}

// listAllBackupFiles joins all pages of an answer.
func (a *app) listAllBackupFiles(ctx context.Context, r backupapi.BackupFilesRequest) (backupapi.BackupFiles, error) {
	all, err := a.awaitBackupFiles(ctx, r)
	for err == nil && all.Next != "" {
		r.After = all.Next
		var next backupapi.BackupFiles
		next, err = a.awaitBackupFiles(ctx, r)
		all.Entries = append(all.Entries, next.Entries...)
		all.Next = next.Next
		all.Damaged = max(all.Damaged, next.Damaged)
		if len(all.Warnings) == 0 {
			all.Warnings = next.Warnings
		}
	}
	return all, err
}

// findBackupID returns the last complete backup up to a date, or else the last incomplete one.
func (a *app) findBackupID(ctx context.Context, login, date string) (id string, _ error) {
	end, err := endOfDate(date)
	if err != nil {
		return "", err
	}
	files, err := a.awaitBackupFiles(ctx, backupapi.BackupFilesRequest{As: login, Backup: "none"}) // reads only the dates
	if err != nil {
		return "", err
	}
	for _, b := range files.Backups {
		if b.Time.Before(end) && b.Percent == 100 {
			return b.ID, nil
		}
		if b.Time.Before(end) && id == "" {
			id = b.ID
		}
	}
	if id == "" {
		return "", errors.New(strings.Join(append(files.Warnings, "there is no backup for --date "+date), "\n"))
	}
	return id, nil
}

func (a *app) printBackupFiles(files backupapi.BackupFiles, r backupapi.BackupFilesRequest) error {
	for _, warning := range files.Warnings {
		fmt.Fprintln(sanitizingWriter{a.stderr}, "Warning: some backups are left out.", warning)
	}
	if files.Damaged > 0 {
		fmt.Fprintf(a.stderr, "Warning: %s could not be read completely.\n", pluralize(files.Damaged, "backup"))
	}
	if !files.IsFound && (r.Search == "" || files.Read == 0) {
		return &api.Error{Code: "not-in-backup", Message: fmt.Sprintf("Nothing found in %s.", pluralize(files.Read, "backup"))}
	}
	return a.printResult(files, func(w io.Writer) {
		if len(files.Entries) == 0 {
			fmt.Fprintf(w, "Nothing found in %s.\n", pluralize(files.Read, "backup"))
			return
		}
		table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "FIRST SEEN\tLAST SEEN\tBACKUP\tSIZE\tPATH\tNOTE")
		for _, e := range files.Entries {
			printBackupEntry(table, e, files.IsFile)
		}
		table.Flush()
	})
}

// printBackupEntry prints a row for an entry, or one for each of its versions.
func printBackupEntry(table io.Writer, e backupapi.BackupEntry, showsVersions bool) {
	name := collation.DisplayName(strings.TrimPrefix(path.Join(e.SpaceTitle, e.Path), "/"))
	for i, v := range e.Versions {
		size := i18n.English().FormatBytes(v.Size)
		var notes []string
		if e.IsDir {
			name += "/"
			size = "-"
		}
		if e.IsGone && i == 0 {
			notes = append(notes, "deleted or moved")
		}
		if v.IsIncomplete {
			notes = append(notes, "incomplete backup")
		}
		if showsVersions {
			notes = append(notes, "modified "+formatBackupTime(v.ModTime))
		} else if e.VersionCount > 1 && !e.IsDir {
			notes = append(notes, pluralize(e.VersionCount, "version"))
		}
		if !showsVersions {
			v.First = e.First
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", formatBackupTime(v.First), formatBackupTime(v.Last), v.Backup, size, name, strings.Join(notes, ", "))
		if !showsVersions {
			return
		}
	}
}
