package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// synonyms has the everyday words for each name that a command has somewhere in the tree.
var synonyms = map[string]string{
	"account":      "user users people person member accounts",
	"add":          "create new make",
	"app-password": "token devices phone",
	"approve":      "accept admit",
	"backup":       "snapshot snapshots",
	"box":          "house server servers node nodes peer peers machine boxes",
	"bucket":       "s3",
	"cancel":       "revoke abort withdraw",
	"card":         "sd sdcard sd-card image",
	"check":        "verify test",
	"circle":       "cluster group",
	"create":       "init setup new add",
	"delete":       "rm del destroy erase purge remove",
	"doctor":       "diagnose troubleshoot debug ping netcheck",
	"domain":       "dns remote remote-access https certificate",
	"encryption":   "encrypt decrypt",
	"exec":         "shell sh",
	"export":       "download get pull",
	"fetch":        "get",
	"import":       "photos takeout",
	"install":      "deploy",
	"keeper":       "admin admins owner",
	"list":         "ls show",
	"log":          "logs events",
	"password":     "passwd",
	"publish":      "deploy upload create add update",
	"quota":        "limit",
	"reject":       "deny decline",
	"remove":       "rm del delete uninstall",
	"report-lost":  "lost stolen",
	"reset-link":   "reset forgot",
	"restart":      "reboot",
	"retire":       "leave",
	"rewind":       "undo revert",
	"rollback":     "undo revert",
	"run":          "start serve up now",
	"scrub":        "fsck repair",
	"service":      "program programs app apps container docker",
	"shutdown":     "poweroff halt stop",
	"status":       "health info state",
	"update":       "upgrade",
	"upload":       "put files documents",
	"wait":         "sync",
	"website":      "sites web",
	"withdraw":     "uninvite",
	"write":        "flash burn",
}

// suggestCommands returns the commands that an unknown word after parent may stand for. It prefers
// the same meaning to a similar spelling, and the subcommands of parent to those elsewhere.
func suggestCommands(parent *cobra.Command, word string) []string {
	word = strings.ToLower(word)
	means := func(cmd *cobra.Command) bool {
		return cmd.Name() == word || slices.Contains(strings.Fields(synonyms[cmd.Name()]), word)
	}
	resembles := func(distance int) func(*cobra.Command) bool {
		return func(cmd *cobra.Command) bool {
			cmd.Parent().SuggestionsMinimumDistance = distance
			return slices.Contains(cmd.Parent().SuggestionsFor(word), cmd.Name())
		}
	}
	below := visibleCommands(parent)[1:]
	children := slices.DeleteFunc(slices.Clone(below), func(cmd *cobra.Command) bool { return cmd.Parent() != parent })
	all := visibleCommands(parent.Root())[1:]
	for _, search := range []struct {
		among   []*cobra.Command
		matches func(*cobra.Command) bool
	}{
		{children, means},
		{below, means},
		{children, resembles(1)},
		{all, means},
		{children, resembles(2)},
		{all, resembles(1)},
	} {
		var names []string
		for _, cmd := range search.among {
			switch {
			case !search.matches(cmd):
			case cmd.Parent() == parent:
				names = append(names, cmd.Name())
			default:
				names = append(names, cmd.CommandPath())
			}
		}
		if len(names) > 0 {
			return names
		}
	}
	return nil
}
