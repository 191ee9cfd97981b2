package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
)

func (a *app) roomCommand() *cobra.Command {
	var login string
	cmd := &cobra.Command{
		Use: "room [GIGABYTES | all]", Short: "Show or set the room that this box gives to others", Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			room, err := a.askRoom(cmd, login, args)
			if err != nil {
				return err
			}
			return a.show(room, func(w io.Writer) { printRoom(w, room) })
		},
	}
	cmd.Flags().StringVar(&login, "for", "", "login name of the one person whose room is set")
	return cmd
}

// askRoom sets the room where a figure is given.
func (a *app) askRoom(cmd *cobra.Command, login string, args []string) (api.Room, error) {
	switch {
	case len(args) == 0 && login != "":
		return api.Room{}, &usageError{errors.New("--for NAME needs a number of gigabytes, or “all”")}
	case len(args) == 0:
		return a.box().Room(cmd.Context())
	case args[0] == "all":
		return a.box().GiveRoom(cmd.Context(), api.Giving{For: login})
	}
	bytes, ok := circle.ParseRoom(args[0])
	if !ok {
		return api.Room{}, &usageError{fmt.Errorf("%q is no number of gigabytes, such as 500 or 0.5", args[0])}
	}
	return a.box().GiveRoom(cmd.Context(), api.Giving{For: login, Bytes: &bytes})
}

func printRoom(w io.Writer, room api.Room) {
	fmt.Fprintln(w, room.Sentence)
	for _, p := range room.People {
		here := ""
		if p.Here != nil {
			here = "; this box gives " + status.Bytes(*p.Here)
		}
		fmt.Fprintf(w, "    %s (%s) %s%s\n", p.Name, p.Login, p.Sentence, here)
	}
}
