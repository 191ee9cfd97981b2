package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
)

func (a *app) joinCommand() *cobra.Command {
	var j boxapi.JoinRequest
	cmd := &cobra.Command{
		Use: "join INVITATION", Short: "Join an existing circle with a new box", Args: cobra.MinimumNArgs(1),
		Annotations: stdinHelpAnnotation("the password"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := cmp.Or(a.apiClient().Check(api.Declaration(boxapi.JoinCircle)), requireFlags(cmd, "house", "box", "keeper")); err != nil {
				return err
			}
			j.TicketText = strings.Join(args, " ")
			if j.KeeperCredentials, err = a.promptKeeper(j.KeeperCredentials.Login); err != nil {
				return err
			}
			progress := joinProgressPrinter{app: a}
			if err := boxapi.JoinCircle.Run(cmd.Context(), a.apiClient(), j, progress.printStep); err != nil {
				return addSameHouseHint(err)
			}
			return a.printSuccess("%s at %s has joined the circle. %s can log in at every house.", j.BoxName, j.HouseName, j.KeeperCredentials.Login)
		},
	}
	a.addBoxIdentityFlags(cmd, &j.HouseName, &j.BoxName, &j.KeeperCredentials.Login)
	cmd.Flags().BoolVar(&j.JoinsExistingHouse, "same-house", false, "add this box to a house that is already in the circle")
	cmd.Long = "Join an existing circle with a new box. The keeper is either a new user or has an account in the\ncircle, in which case the password must be that account's."
	return cmd
}

// addSameHouseHint extends the error that says that the circle already has a house of the requested
// name. The hint points to the --same-house flag, which adds the box to that existing house. Other
// errors are returned unchanged.
func addSameHouseHint(err error) error {
	e, ok := errors.AsType[*api.Error](err)
	if !ok || e.Code != circle.ReasonHouseExists {
		return err
	}
	return &api.Error{Code: e.Code, Message: e.Message + " (For the same house, add --same-house.)"}
}

// joinProgressPrinter prints the progress of joining a circle. It prints each change once.
type joinProgressPrinter struct {
	app      *app
	lastStep boxapi.JoinProgress
}

func (p *joinProgressPrinter) printStep(s boxapi.JoinProgress) {
	if p.app.jsonOutput {
		json.NewEncoder(p.app.stdout).Encode(s)
		return
	}
	last := p.lastStep
	p.lastStep = s
	switch {
	case s.Diagnosis.Code != "" && s.Diagnosis != last.Diagnosis:
		printDiagnosis(p.app.stdout, s.Diagnosis)
	case s.Stage == boxapi.StageConnecting && s.LastConnectError != "" && last.LastConnectError == "":
		fmt.Fprintln(p.app.stdout, "The inviting box is not connected yet. Finding it can take a few minutes. Retrying; press Ctrl-C to cancel without changes.")
	case s.Stage == boxapi.StageConnecting && last.Stage == "":
		fmt.Fprintln(p.app.stdout, "Looking for the inviting box …")
	case s.Stage == boxapi.StageWaiting && last.Stage != s.Stage:
		fmt.Fprintf(p.app.stdout, "Found %s in circle %s. Houses: %s. Keepers: %s.\n", s.InvitingBoxName, s.CircleName,
			strings.Join(s.CircleHouses, ", "), strings.Join(s.CircleKeepers, ", "))
		if s.KeeperHasAccount {
			fmt.Fprintln(p.app.stdout, "Your account exists, and the password is correct.")
		}
		fmt.Fprintf(p.app.stdout, "Both of you should see:\n\n    %s\n\nWaiting for your friend's approval …\n", formatVerificationWords(s.VerificationWords))
	}
}

// formatVerificationWords formats the verification words that two users compare during pairing.
func formatVerificationWords(words []boxapi.VerificationWord) string {
	var parts []string
	for _, w := range words {
		parts = append(parts, w.Emoji+" "+w.Text)
	}
	return strings.Join(parts, "   ")
}
