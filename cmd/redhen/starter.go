package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"slices"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/system/update"
	"redhen/images/layout"
	"redhen/images/update/selfupdate"
)

// releases returns where a box on an ordinary Linux has its releases; nil when this program
// trusts nobody's. The box runs all the same: better without updates than not at all.
func (a *app) releases(log *slog.Logger) *update.Config {
	s, err := selfupdate.ReadStamp(selfupdate.Self)
	if err == nil && len(s.Keys) == 0 {
		err = errors.New("the program knows no key that signs releases")
	}
	if err != nil {
		log.Warn("this box takes no updates", "err", err)
		return nil
	}
	return &update.Config{System: selfupdate.FolderOf(a.state, s.Number), Running: s.About, Keys: s.Keys}
}

// start runs the box in a child process: this program, whose release has a number, or a later one.
func (a *app) start(ctx context.Context, number uint64, log *slog.Logger) error {
	if err := selfupdate.CheckOwner(a.state); err != nil {
		return &api.Error{Code: "not-allowed", Sentence: fmt.Sprintf("No program is run from %s: %v. Nothing was changed. Run the box as the user whose directory that is.", a.state, err)}
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("start the box: %w", err)
	}
	return selfupdate.Starter{
		Folder: selfupdate.FolderOf(a.state, number), Installed: self, Patience: layout.Patience, Log: log, Start: a.runChild,
	}.Run(ctx)
}

// childEnds is how long a box may take to end before it is killed: less than systemd gives both.
const childEnds = 50 * time.Second

// runChild runs a program with the command line of this one. It is asked to end by the end of its
// input, which also comes when the starter is killed. A signal would be its second, after that of
// systemd or of the keyboard, and end it before anything is put down.
func (a *app) runChild(ctx context.Context, path string) error {
	cmd := exec.CommandContext(ctx, path, slices.Concat(a.args, []string{"--started", "--with-parent"})...)
	input, err := cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("start the box: %w", err)
	}
	cmd.Stdout, cmd.Stderr, cmd.Cancel, cmd.WaitDelay = a.out, a.err, input.Close, childEnds
	if err := cmd.Run(); err != nil && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("the box ended: %w", err)
	}
	return nil
}
