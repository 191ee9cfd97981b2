package main

import (
	"github.com/spf13/cobra"

	"redhen/appliance/i18n"
)

func (a *app) anewCommand() *cobra.Command {
	return &cobra.Command{
		Use: "reset", Aliases: []string{"anew"}, Short: "Have a damaged box set aside what it has, and begin as a new one", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.box().Anew(cmd.Context()); err != nil {
				return err
			}
			w := i18n.English()
			return a.done("%s %s", w.Say("stuck.command.done", "dir", a.state), w.Say("stuck.anew.then"))
		},
	}
}
