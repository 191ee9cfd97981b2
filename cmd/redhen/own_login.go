package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
)

// omitsFirstArg reports whether arguments, of which there is at least one, begin with the command's
// second argument.
type omitsFirstArg func(cmd *cobra.Command, args []string) bool

// withOwnLogin makes the first argument of cmd default to the user who is logged in to a box on the
// network. isOmitted is nil if the number of arguments shows whether the first is there.
func (a *app) withOwnLogin(cmd *cobra.Command, isOmitted omitsFirstArg) *cobra.Command {
	checkArgs, run := cmd.Args, cmd.RunE
	description := cmp.Or(cmd.Long, cmd.Short+".")
	cmd.Long = fmt.Sprintf("%s\n\nAfter redhen login, %s defaults to your own username.", description, placeholderAt(cmd, 0))
	cmd.Args = func(cmd *cobra.Command, args []string) error { // runs before the box is selected
		if checkArgs(cmd, args) == nil {
			return nil
		}
		return checkArgs(cmd, slices.Concat([]string{"LOGIN"}, args))
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.needsOwnLogin(cmd, args, checkArgs(cmd, args) != nil, isOmitted) {
			args = slices.Concat([]string{a.remote.Login}, args)
		}
		if checkArgs(cmd, args) != nil {
			return &usageError{fmt.Errorf("usage: %s", cmd.UseLine())}
		}
		return run(cmd, args)
	}
	return cmd
}

// needsOwnLogin reports whether the user who is logged in is the missing first argument of cmd.
func (a *app) needsOwnLogin(cmd *cobra.Command, args []string, hasTooFew bool, isOmitted omitsFirstArg) bool {
	if a.remote == nil || a.remote.Login == "" {
		return false
	}
	if len(args) == 0 {
		return hasTooFew
	}
	if isOmitted != nil {
		return isOmitted(cmd, args)
	}
	// If the arguments begin with the user's name, a later one is missing.
	return hasTooFew && !strings.EqualFold(args[0], a.remote.Login)
}

// suggestLogin adds advice about "redhen login" to err, if err says that no box runs on this machine
// and cmd could also use a box on the network.
func (a *app) suggestLogin(cmd *cobra.Command, err error) {
	refusal, ok := errors.AsType[*api.Error](err)
	if !ok || refusal.Code != api.CodeBoxNotRunning {
		return
	}
	if a.remote != nil || isAmong(cmd, slices.Concat(localCommands, ownBoxCommands)) {
		return
	}
	var advice string
	switch saved, _ := readSavedLogin(); { // a damaged login is no help
	case saved != nil:
		advice = fmt.Sprintf("To use your login %s instead, add: --address %s", saved, quoteAddress(saved.boxAddress()))
	case !mayHoldBox(a.stateDir):
		advice = "If your box is another computer, log in to it once: redhen login LOGIN@HOST"
	}
	refusal.Message = strings.TrimSpace(refusal.Message + "\n" + advice)
}
