package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/circle/circlemerge"
	"redhen/appliance/frontend/api"
)

func (a *app) marryCommand() *cobra.Command {
	var m api.Marry
	var agree, off bool
	var approve, reject string
	cmd := &cobra.Command{
		Use: "merge [TICKET]", Aliases: []string{"marry"}, Short: "Make one circle of two, without erasing anything",
		Annotations: reads("with --keeper, that keeper's password"),
		Long: "Make one circle of two, without erasing anything. The circle that invites keeps its name.\n\n" +
			"  there:  redhen invite box\n" +
			"  here:   redhen merge TICKET                 tells what would happen, and changes nothing\n" +
			"          redhen merge TICKET --keeper NAME   asks to join\n" +
			"  there:  redhen merge --approve CIRCLE       when redhen merge shows the same words on both sides\n" +
			"  here:   redhen merge --agree --keeper NAME  each further keeper, for their own boxes\n\n" +
			"The rest goes by itself. Without anything, redhen merge tells how it stands.",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			m.Ticket, m.Keeper = strings.Join(args, " "), account.CleanName(m.Keeper)
			switch {
			case m.Ticket != "" && (agree || off || approve+reject != ""):
				return &usageError{errors.New("a ticket goes with --keeper alone")}
			case m.Ticket != "":
				return a.propose(ctx, m)
			case agree:
				if err := need(cmd, "keeper"); err != nil {
					return err
				}
				return a.agreeToMarry(ctx, m)
			case off:
				return a.doneUnless(a.box().CallOff(ctx), "This circle stays as it is.")
			case approve != "":
				return a.doneUnless(a.box().AnswerSuitor(ctx, approve, true), "That circle comes as soon as all its keepers have agreed.")
			case reject != "":
				return a.doneUnless(a.box().AnswerSuitor(ctx, reject, false), "That circle was refused. The ticket stays open for the right one.")
			}
			return a.showMarriage(ctx)
		},
	}
	cmd.Flags().StringVar(&m.Keeper, "keeper", "", "login name of the keeper who gives their word")
	cmd.Flags().BoolVar(&agree, "agree", false, "agree to what another keeper has asked for")
	cmd.Flags().BoolVar(&off, "off", false, "call it off")
	cmd.Flags().StringVar(&approve, "approve", "", "let the waiting circle of this name or ID come")
	cmd.Flags().StringVar(&reject, "reject", "", "refuse the waiting circle of this name or ID")
	cmd.MarkFlagsMutuallyExclusive("agree", "off", "approve", "reject")
	return cmd
}

func (a *app) doneUnless(err error, text string) error {
	if err != nil {
		return err
	}
	return a.done("%s", text)
}

func (a *app) propose(ctx context.Context, m api.Marry) error {
	brief, err := a.box().LookAtMarriage(ctx, m.Ticket)
	if err != nil {
		return err
	}
	if m.Keeper == "" {
		return a.show(brief, func(w io.Writer) {
			tellMarriage(w, brief)
			fmt.Fprintln(w, "Nothing was changed. To ask to join, add --keeper NAME.")
		})
	}
	return a.giveWord(ctx, brief, m, "You have asked to join. Compare the words that redhen merge shows here and there; then your friend says yes.")
}

func (a *app) agreeToMarry(ctx context.Context, m api.Marry) error {
	now, err := a.box().Marriage(ctx)
	if err != nil || now.Brief == nil {
		return a.doneUnless(err, "Nobody's word is waited for here. Nothing was changed.")
	}
	m.Into = now.Into
	return a.giveWord(ctx, *now.Brief, m, "You have agreed for your boxes. redhen merge tells how it stands.")
}

func (a *app) giveWord(ctx context.Context, brief circlemerge.Brief, m api.Marry, done string) (err error) {
	tellMarriage(a.err, brief)
	if m.Password, err = a.password("Password of " + m.Keeper); err != nil {
		return err
	}
	return a.doneUnless(a.box().Marry(ctx, m), done)
}

func tellMarriage(w io.Writer, b circlemerge.Brief) {
	fmt.Fprintf(w, "%s\n%s\n\n%s\n\nWhat cannot come along:\n%s\n\n", b.Head, b.There, strings.Join(slices.Concat(b.Happens, b.Names), "\n"), strings.Join(b.Behind, "\n"))
}

func (a *app) showMarriage(ctx context.Context) error {
	m, err := a.box().Marriage(ctx)
	if err != nil {
		return err
	}
	return a.show(m, func(w io.Writer) {
		if len(m.Told)+len(m.Suitors) == 0 {
			fmt.Fprintln(w, "This circle has asked no other, and none asks to come. See redhen merge --help.")
		}
		for _, line := range m.Told {
			fmt.Fprintln(w, line)
		}
		if len(m.Words) > 0 {
			fmt.Fprintf(w, "Both of you should see:\n\n    %s\n\n", wordsLine(m.Words))
		}
		tellSuitors(w, m.Suitors)
	})
}

func tellSuitors(w io.Writer, list []api.Suitor) {
	for _, s := range list {
		fmt.Fprintf(w, "%s\nBoth of you should see:\n\n    %s\n\nIf so: redhen merge --approve %s\n", strings.Join(s.Told, "\n"), wordsLine(s.Words), s.Box)
	}
}
