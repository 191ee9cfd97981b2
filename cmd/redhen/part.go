package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
)

func (a *app) partCommand() *cobra.Command {
	var p api.Part
	var look, copyFirst, withdraw bool
	cmd := &cobra.Command{
		Use: "split BOX...", Aliases: []string{"part"}, Short: "Say that boxes go their own way, as friends", Args: cobra.MinimumNArgs(1),
		Annotations: reads("a keeper's password"),
		Long: "Say that boxes go their own way. Nobody is blamed, and nothing is erased. All keepers who go say so, or the others do.\n" +
			"The boxes are shut out at once, and the secrets that they knew are changed. They keep what they hold: see redhen refound.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := need(cmd, "keeper"); err != nil {
				return err
			}
			p.Boxes, p.Keeper = args, account.CleanName(p.Keeper)
			switch ctx := cmd.Context(); {
			case withdraw:
				if err := a.box().WithdrawParting(ctx, p); err != nil {
					return err
				}
				return a.done("Your word is taken back. All stay together.")
			case copyFirst:
				if err := a.box().CopyBeforeParting(ctx, p); err != nil {
					return err
				}
				return a.done("Copies are being made. The same command with --look tells when both sides have everything.")
			default:
				return a.part(ctx, p, look)
			}
		},
	}
	cmd.Flags().StringVar(&p.Keeper, "keeper", "", "login name of the keeper who says so")
	cmd.Flags().BoolVar(&look, "look", false, "only tell what it would mean")
	cmd.Flags().BoolVar(&copyFirst, "copy", false, "only have everybody's files copied to both sides")
	cmd.Flags().BoolVar(&withdraw, "withdraw", false, "take the word back, while others have yet to give theirs")
	cmd.Flags().BoolVar(&p.Anyway, "anyway", false, "part even where somebody's files are on one side only")
	cmd.MarkFlagsMutuallyExclusive("look", "copy", "withdraw", "anyway")
	return cmd
}

func (a *app) part(ctx context.Context, p api.Part, look bool) error {
	brief, err := a.box().PartBrief(ctx, p)
	if err != nil {
		return err
	}
	means := fmt.Sprintf("Who goes: %s. Who stays: %s.\n%s\n%s", brief.Going, brief.Staying, strings.Join(brief.Copies, "\n"), brief.Signs)
	if look {
		return a.done("%s", means)
	}
	fmt.Fprintln(a.err, means)
	if p.Password, err = a.password("Password of " + p.Keeper); err != nil {
		return err
	}
	word, err := a.box().Part(ctx, p)
	switch {
	case err != nil:
		return err
	case word.More == 1:
		return a.done("Noted. One more keeper has to say the same before it counts.")
	case word.More > 1:
		return a.done("Noted. %d more keepers have to say the same before it counts.", word.More)
	case !word.Parted:
		return a.done("All have signed. It comes to pass by itself as soon as enough of the boxes that stay are in reach.")
	}
	return a.done("The circle and %s go separate ways. At a box that went, redhen refound begins a circle of its own.", brief.Going)
}

func (a *app) refoundCommand() *cobra.Command {
	var ask api.Refound
	cmd := &cobra.Command{
		Use: "refound NAME", Short: "Go on as a circle of your own, at a box that is out of one", Args: cobra.ExactArgs(1),
		Annotations: reads("the keeper's password"),
		Long: "Go on as a circle of that name, at a box that has parted or was called stolen. Accounts, passwords and files go on;\n" +
			"the public name and links stay with the others. Boxes that parted together with this one come along.",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := need(cmd, "keeper"); err != nil {
				return err
			}
			ask.Name, ask.Keeper = args[0], account.CleanName(ask.Keeper)
			if ask.Password, err = a.password("Password of " + ask.Keeper); err != nil {
				return err
			}
			got, err := a.box().Refound(cmd.Context(), ask)
			switch {
			case err != nil:
				return err
			case got.Moves:
				return a.done("%s was begun already, for this box too. It starts again, and goes on there.", got.Circle)
			}
			return a.done("%s has begun, with all that was here.", got.Circle)
		},
	}
	cmd.Flags().StringVar(&ask.Keeper, "keeper", "", "login name of this box's keeper")
	cmd.Flags().BoolVar(&ask.Alone, "alone", false, "without the boxes that parted together with this one")
	return cmd
}
