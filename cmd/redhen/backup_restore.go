package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/provision/ident/keyfile"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

type restoreFlags struct {
	rebuild.Request
	from, date, keeper, newKeeper string
	alsoFrom                      []string
	noLAN                         bool
}

func (a *app) backupRestoreCommand() *cobra.Command {
	var f restoreFlags
	cmd := &cobra.Command{
		Use: "restore", Short: "Restore the whole circle from a backup onto a blank box", Args: cobra.NoArgs,
		Annotations: stdinHelpAnnotation("the backup code, then the keeper's password"),
		Long: "Restore the whole circle from a backup onto a blank box, which may be running or stopped. Do this\n" +
			"only if every box of the circle is gone: the new box takes over the public name and the backups.\n" +
			"If the command is interrupted, run it again. It exits with 1 if some files could not be restored.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := requireFlags(cmd, "from"); err != nil {
				return err
			}
			return asCommandError(a.restoreBackup(cmd.Context(), f))
		},
	}
	cmd.Flags().StringVar(&f.from, "from", "", "the `DIR` that has the backup")
	cmd.Flags().StringArrayVar(&f.alsoFrom, "also-from", nil, alsoFromUsage)
	cmd.Flags().StringVar(&f.date, "date", "", "restore the backup with this number, or the last one up to this day, or day and time (default: the newest)")
	cmd.Flags().StringVar(&f.keeper, "keeper", "", "login name of the new box's keeper (default: the keeper whose password you enter)")
	cmd.Flags().StringVar(&f.newKeeper, "new-keeper", "", "create a keeper account with this `NAME`, if nobody knows a password")
	cmd.Flags().StringVar(&f.Place.HouseName, "house", "", "name of this box's house (default: the keeper's old house)")
	cmd.Flags().StringVar(&f.Place.BoxName, "box", "", "name of this box (default: that of the house's old box)")
	cmd.Flags().StringArrayVar(&f.Stolen, "stolen", nil, "a stolen `BOX` or house; can be repeated")
	cmd.Flags().BoolVar(&f.AllowUnencrypted, "unencrypted", false, "restore a circle with disk encryption although this disk cannot be encrypted")
	cmd.Flags().BoolVar(&f.noLAN, "no-lan", false, "do not look for surviving boxes with mDNS or the public directories")
	cmd.MarkFlagsMutuallyExclusive("keeper", "new-keeper")
	return cmd
}

func (a *app) restoreBackup(ctx context.Context, f restoreFlags) (err error) {
	box := rebuild.Box{StateDir: a.stateDir, Hasher: account.NewHasher(account.HashCost{}), FreeSpace: func() (int64, error) { return vfs.FreeSpace(a.stateDir) }}
	if err := box.CheckBlank(); err != nil {
		return err
	}
	b, c, err := a.readCircleToRestore(ctx, f)
	if err != nil {
		return err
	}
	defer b.Close()
	a.warnBeforeRestore(ctx, c, f.noLAN)
	keeper := boxapi.KeeperCredentials{Login: f.keeper}
	if f.IsHeir = f.newKeeper != ""; f.IsHeir {
		keeper, err = a.promptKeeper(f.newKeeper)
	} else {
		keeper.Password, err = a.readPassword("Password of " + cmp.Or(f.keeper, "a keeper"))
	}
	if err != nil {
		return err
	}
	f.Keeper = circle.UserDetails{LoginName: keeper.Login, FullName: keeper.FullName, Password: keeper.Password}
	if unlock, err := statedir.AcquireLock(a.stateDir); err == nil { // creates the directory
		unlock()
	}
	defer func() { err = cmp.Or(err, box.GiveToOwner()) }()
	if box.Key, err = keyfile.Read(a.stateDir).LoadOrGenerate(); err != nil {
		return err
	} else if err := box.Prepare(ctx, c, f.Request); err != nil {
		return err
	}
	preparedAt := time.Now()
	shown := 0
	losses, err := box.Download(ctx, b.Source, func(percent int) {
		if percent >= shown+10 && !a.jsonOutput {
			shown = percent
			fmt.Fprintf(a.stderr, "%d%%\n", percent)
		}
	})
	if err != nil {
		return err
	}
	isRunning, err := a.switchToRestoredCircle(ctx, box)
	if err != nil {
		return err
	}
	return a.printRestoreResult(c, losses, preparedAt, isRunning)
}

// warnBeforeRestore says what to check before the command asks for the password and goes ahead.
func (a *app) warnBeforeRestore(ctx context.Context, c *rebuild.Circle, noLAN bool) {
	if a.jsonOutput {
		return
	}
	tr := i18n.English()
	if !c.Damage.IsZero() { // it can decide which password is needed
		fmt.Fprint(a.stderr, "Warning: ", describeLosses(rebuild.Losses{CircleDamage: c.Damage}))
		fmt.Fprintln(a.stderr, "If you have another backup of this circle, stop now and add it with --also-from. It supplies what this one has lost.")
	}
	if len(c.Roster.ActiveHouses()) > 1 {
		fmt.Fprintln(a.stderr, tr.Translate("rebuild.ask.text", "houses", c.DescribeHouses(tr, c.Roster.ActiveBoxes())))
		if !noLAN {
			a.warnOfSurvivor(ctx, c)
		}
	}
	if now := time.Now(); now.Before(c.Snapshot.Time) {
		fmt.Fprintln(a.stderr, tr.Translate("rebuild.clock", "date", tr.FormatLongDate(now)))
	}
}

func (a *app) readCircleToRestore(ctx context.Context, f restoreFlags) (*rebuild.Backup, *rebuild.Circle, error) {
	code, err := a.readBackupCode()
	if err != nil {
		return nil, nil, err
	}
	b, err := rebuild.OpenDir(ctx, f.from, code)
	if err != nil {
		return nil, nil, err
	}
	if err := a.addMirrors(ctx, b, f.alsoFrom, code, f.noLAN); err != nil {
		return nil, nil, err
	}
	var c *rebuild.Circle
	s, err := a.chooseSnapshot(b.Snapshots, f.date)
	if err == nil {
		c, err = b.ReadCircle(ctx, s)
	}
	if err != nil {
		b.Close()
	}
	return b, c, err
}

// switchToRestoredCircle finishes the restore on a stopped box, or waits until a running box has.
func (a *app) switchToRestoredCircle(ctx context.Context, box rebuild.Box) (isRunning bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for ; ; isRunning = true {
		if info, err := boxapi.GetBox.Get(ctx, a.apiClient()); err == nil && info.IsClaimed {
			return true, nil
		} else if !isRunning {
			if unlock, err := statedir.AcquireLock(a.stateDir); err == nil {
				defer unlock()
				_, err = box.Finish()
				return false, err
			}
		}
		if sleep.For(ctx, 100*time.Millisecond) != nil {
			return true, errors.New("the backup is copied, but the running box has not switched to it; restart the box")
		}
	}
}

func (a *app) printRestoreResult(c *rebuild.Circle, losses rebuild.Losses, preparedAt time.Time, isRunning bool) error {
	s := c.Snapshot
	result := struct {
		Circle string    `json:"circle"`
		Time   time.Time `json:"time"`
		Keeper string    `json:"keeper"`
		rebuild.Losses
	}{s.CircleName, s.Time, c.KeeperLogin, losses}
	err := a.printResult(result, func(w io.Writer) {
		fmt.Fprintf(w, "Restored circle %s as of %s. The keeper of this box is %s.\n", s.CircleName, s.Time.Local().Format("2006-01-02 15:04"), c.KeeperLogin)
		if !isRunning {
			fmt.Fprintln(w, "Start the box with: redhen run --state", a.stateDir)
		}
		fmt.Fprintln(w, "Passwords, devices and links that were removed after that time work again. Log in and review them.")
		printLosses(w, losses)
		if losses.LacksFiles() {
			printFetchAdvice(w, slices.MaxFunc([]time.Time{preparedAt, s.Time}, time.Time.Compare)) // the clock may be slow
		}
	})
	return cmp.Or(err, lossError(losses))
}
