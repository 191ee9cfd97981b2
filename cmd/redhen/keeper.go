package main

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/circle/handover"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
)

func (a *app) keeperCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "keeper", Short: "Who keeps what; hand a box on, inherit one, sign again after a new password"}
	cmd.AddCommand(a.keeperListCommand(), a.keeperCodeCommand())
	for _, way := range []keeperWay{
		{"hand", "hand BOX LOGIN", "Hand a box on to somebody with an account, who is then asked", 2, func(s *api.Signing, args []string) { s.Box, s.To = args[0], args[1] }},
		{"inherit", "inherit BOX", "Ask to inherit the boxes of a keeper who died; it takes the other keepers' word, and 30 days", 1, func(s *api.Signing, args []string) { s.Box = args[0] }},
		{"regain", "regain", "Ask at your own box to sign again, after a new password", 0, func(*api.Signing, []string) {}},
		{"sign", "sign ID", "Say yes to something that waits; redhen keeper list has its ID", 1, func(s *api.Signing, args []string) { s.Matter = args[0] }},
		{"end", "end ID", "Say no to something that waits, or take it back", 1, func(s *api.Signing, args []string) { s.Matter = args[0] }},
	} {
		cmd.AddCommand(a.keeperWayCommand(way))
	}
	return cmd
}

// keeperWay is a command that somebody signs with their password.
type keeperWay struct {
	what, use, short string
	args             int
	fill             func(*api.Signing, []string)
}

func (a *app) keeperWayCommand(way keeperWay) *cobra.Command {
	var s api.Signing
	cmd := &cobra.Command{
		Use: way.use, Short: way.short, Args: cobra.ExactArgs(way.args), Annotations: reads("the password of whoever signs"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := need(cmd, "keeper"); err != nil {
				return err
			}
			way.fill(&s, args)
			s.By = account.CleanName(s.By)
			if s.Password, err = a.password("Password of " + s.By); err != nil {
				return err
			}
			agreed, err := a.box().SignKeeper(cmd.Context(), way.what, s)
			switch {
			case err != nil:
				return err
			case way.what == "end":
				return a.done("That is ended. Everything stays as it was.")
			case agreed.More > 0:
				return a.done("Signed. Still to sign: %d; redhen keeper list tells who.", agreed.More)
			}
			return a.done("Signed, and nobody else has to. redhen keeper list tells how it stands.")
		},
	}
	cmd.Flags().StringVar(&s.By, "keeper", "", "login name of whoever signs: the old keeper, the new one, or another")
	return cmd
}

func (a *app) keeperListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "Show who keeps what, who can sign, and what waits", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s, err := a.box().Keepers(cmd.Context())
			if err != nil {
				return err
			}
			return a.show(s, func(w io.Writer) { printKeepers(w, s) })
		},
	}
}

func printKeepers(out io.Writer, s handover.State) {
	w := i18n.English()
	for _, k := range s.Keepers {
		fmt.Fprintf(out, "%s keeps %s, and %s.\n", k.Login, handover.Places(w, k.Boxes), k.Say(w))
		switch k.Word.Step {
		case handover.AtTheBox, handover.Ask:
			fmt.Fprintf(out, "  At their own box: redhen keeper regain --keeper %s\n", k.Login)
		case handover.SetAgain:
			fmt.Fprintf(out, "  At their own box: redhen account password %s --reset\n", k.Login)
		}
	}
	for _, m := range s.Matters {
		fmt.Fprintf(out, "\n%s  %s\n  %s\n", m.ID, m.Head(w, ""), m.Waits(w, "", time.Now()))
	}
	if old := s.Old(w); old != "" {
		fmt.Fprintf(out, "\n%s\n", old)
	}
}

func (a *app) keeperCodeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "code", Short: "Show the code that the pages ask for after a new password", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.box().KeeperCode(cmd.Context())
			if err != nil {
				return err
			}
			if c.Code == "" {
				return &api.Error{Code: "no-code", Sentence: "The keeper of this box needs no code just now. redhen keeper list tells what is to do."}
			}
			return a.show(c, func(w io.Writer) { fmt.Fprintln(w, c.Code) })
		},
	}
}
