package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/backups/backupfs"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/partner"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/board"
	"redhen/provision/ident"
	"redhen/provision/ident/keyfile"
	"redhen/provision/sleep"
	"redhen/provision/statedir"
	"redhen/raftnode/storage/vfs"
)

type restoreFlags struct {
	rebuild.Request
	from, date, keeper, newKeeper string
	alsoFrom                      []string
	noLAN, inBackground           bool
}

func (a *app) backupRestoreCommand() *cobra.Command {
	var f restoreFlags
	cmd := &cobra.Command{
		Use: "restore", Short: "Restore the whole circle from a backup onto a blank box", Args: cobra.NoArgs,
		Annotations: stdinHelpAnnotation("the backup code, then the keeper's password"),
		Long: "Restore the whole circle from a backup onto a blank box, which may be running or stopped. Do this\n" +
			"only if every box of the circle is gone: the new box takes over the web address and the backups.\n" +
			"If the command is interrupted, run it again. It exits with 1 if some files could not be restored.\n\n" +
			"With --background, it copies only the accounts and file lists. Everyone can then log in and open\n" +
			"any file, while the running box fetches the rest from the backup.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := requireFlags(cmd, "from"); err != nil {
				return err
			}
			return asCommandError(a.restoreBackup(cmd.Context(), f))
		},
	}
	cmd.Flags().StringVar(&f.from, "from", "", "the `DIR` that has the backup, or the link with which a backup partner helps you restore")
	cmd.Flags().BoolVar(&f.inBackground, "background", false, "return once everyone can log in, and let the box fetch the files")
	cmd.Flags().StringArrayVar(&f.alsoFrom, "also-from", nil, alsoFromUsage)
	cmd.Flags().StringVar(&f.date, "date", "", "restore the backup with this number, or the last one up to this day, or day and time (default: the newest)")
	cmd.Flags().StringVar(&f.keeper, "keeper", "", "username of the new box's keeper (default: the keeper whose password you enter)")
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
	b, c, err := a.readCircleToRestore(ctx, box, f)
	if err != nil {
		return err
	}
	defer b.Close()
	a.warnBeforeRestore(ctx, c, f.noLAN)
	if f.inBackground {
		a.warnOfSmallMemory(ctx, c)
	}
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
	defer func() { err = cmp.Or(err, box.GiveToOwner()) }()
	if box.Key, err = a.loadBlankBoxKey(); err != nil {
		return err
	} else if err := box.Prepare(ctx, c, f.Request); err != nil {
		return err
	}
	preparedAt := time.Now()
	var losses backupfs.Losses
	if f.inBackground {
		losses, err = box.DownloadLists(ctx, b, a.newPercentPrinter())
	} else {
		losses, err = box.Download(ctx, b.Source, a.newPercentPrinter())
	}
	if err != nil {
		return err
	}
	isRunning, err := a.switchToRestoredCircle(ctx, box)
	if err != nil {
		return err
	}
	return a.printRestoreResult(c, losses, preparedAt, isRunning, f.inBackground)
}

// loadBlankBoxKey returns the key of the box, which it creates together with the state directory.
func (a *app) loadBlankBoxKey() (ident.Key, error) {
	if unlock, err := statedir.AcquireLock(a.stateDir); err == nil { // creates the directory
		unlock()
	}
	return keyfile.Read(a.stateDir).LoadOrGenerate()
}

// newPercentPrinter returns a function that prints every tenth percent. It is safe for concurrent use.
func (a *app) newPercentPrinter() func(percent int) {
	var mu sync.Mutex
	shown := 0
	return func(percent int) {
		mu.Lock()
		defer mu.Unlock()
		if percent >= shown+10 && !a.jsonOutput {
			shown = percent
			fmt.Fprintf(a.stderr, "%d%%\n", percent)
		}
	}
}

// warnBeforeRestore says what to check before the command asks for the password and goes ahead.
func (a *app) warnBeforeRestore(ctx context.Context, c *rebuild.Circle, noLAN bool) {
	if a.jsonOutput {
		return
	}
	tr := i18n.English()
	if !c.Damage.IsZero() { // it can decide which password is needed
		fmt.Fprint(a.stderr, "Warning: ", describeLosses(backupfs.Losses{CircleDamage: c.Damage}))
		fmt.Fprintln(a.stderr, "If you have another backup of this circle, stop now and add it with --also-from. It supplies what this one has lost.")
	}
	if !c.Snapshot.IsComplete() {
		fmt.Fprintln(a.stderr, "Warning:", tr.Translate("rebuild.unfinished", "n", c.Snapshot.Missing.Files))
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

// warnOfSmallMemory says if this machine is too small to fetch the files while the box runs. A restore
// without --background needs no warning, because it keeps no record of each file in memory.
func (a *app) warnOfSmallMemory(ctx context.Context, c *rebuild.Circle) {
	if a.jsonOutput {
		return
	}
	if warning := c.MemoryWarning(ctx, i18n.English(), board.Read(a.machineFS).TotalMemory); warning != "" {
		fmt.Fprintln(a.stderr, "Warning:", warning)
		fmt.Fprintln(a.stderr, "Without --background, the restore needs far less memory, but nobody can log in until it ends.")
	}
}

func (a *app) readCircleToRestore(ctx context.Context, box rebuild.Box, f restoreFlags) (*rebuild.Backup, *rebuild.Circle, error) {
	code, err := a.readBackupCode()
	if err != nil {
		return nil, nil, err
	}
	b, err := a.openBackupForBox(ctx, box, f.from, code, f.noLAN)
	if err != nil {
		return nil, nil, err
	}
	if err := a.addRestoreMirrors(ctx, box, b, code, f); err != nil {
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

// addRestoreMirrors opens the backups that --also-from names. It closes b if that fails.
func (a *app) addRestoreMirrors(ctx context.Context, box rebuild.Box, b *rebuild.Backup, code format.Code, f restoreFlags) error {
	if !f.inBackground { // only this process reads them
		return a.addMirrors(ctx, b, f.alsoFrom, code, f.noLAN)
	}
	for _, place := range f.alsoFrom {
		mirror, err := a.openBackupForBox(ctx, box, place, code, f.noLAN)
		if err != nil {
			fmt.Fprintln(a.stderr, "Cannot open a backup that --also-from names.")
			return errors.Join(err, b.Close())
		}
		b.AddMirror(mirror)
	}
	return nil
}

// openBackupForBox is like openBackup, but pairs the box with a partner, so that it can go on using it.
func (a *app) openBackupForBox(ctx context.Context, box rebuild.Box, from string, code format.Code, noLAN bool) (_ *rebuild.Backup, err error) {
	if !isPartnerLink(from) {
		return rebuild.OpenDir(ctx, from, code)
	}
	cfg := partnerHostConfig(noLAN)
	cfg.Key, err = a.loadBlankBoxKey()
	if err != nil {
		return nil, err
	}
	stateFile := filepath.Join(statedir.DataDir(a.stateDir), statedir.PartnersFile)
	conn, err := partner.DialForBlankBox(ctx, cfg, stateFile, from, a.announcePairing())
	ownerErr := box.GiveToOwner()
	if err != nil {
		return nil, err
	}
	list, err := format.ListForRestore(ctx, conn, code)
	if err = cmp.Or(err, ownerErr); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	at := rebuild.Location{Ticket: from, TargetID: conn.TargetID}
	return &rebuild.Backup{Location: at, Source: conn, Snapshots: list, Close: conn.Close}, nil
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

func (a *app) printRestoreResult(c *rebuild.Circle, losses backupfs.Losses, preparedAt time.Time, isRunning, isFetching bool) error {
	s := c.Snapshot
	result := struct {
		Circle     string    `json:"circle"`
		Time       time.Time `json:"time"`
		Keeper     string    `json:"keeper"`
		IsFetching bool      `json:"fetching,omitempty"`
		backupfs.Losses
	}{s.CircleName, s.Time, c.KeeperLogin, isFetching, losses}
	err := a.printResult(result, func(w io.Writer) {
		fmt.Fprintf(w, "Restored circle %s as of %s. The keeper of this box is %s.\n", s.CircleName, s.Time.Local().Format("2006-01-02 15:04"), c.KeeperLogin)
		if !isRunning {
			fmt.Fprintln(w, "Start the box with: redhen run --state", a.stateDir)
		}
		if isFetching {
			fmt.Fprintln(w, "The files are still in the backup, and the running box fetches them. Keep the backup connected.")
			fmt.Fprintln(w, "redhen status shows the progress.")
		}
		fmt.Fprintln(w, "Passwords, devices and links that were removed after that time work again. Log in and review them.")
		printLosses(w, losses)
		if losses.LacksFiles() {
			printFetchAdvice(w, slices.MaxFunc([]time.Time{preparedAt, s.Time}, time.Time.Compare)) // the clock may be slow
		}
	})
	return cmp.Or(err, lossError(losses))
}
