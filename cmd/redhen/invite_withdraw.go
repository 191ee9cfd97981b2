package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/text/collation"
)

func (a *app) inviteWithdrawCommand() *cobra.Command {
	return &cobra.Command{
		Use: "withdraw [NAME|ID]", Short: "Withdraw a person's invitation", Args: cobra.MaximumNArgs(1),
		Long: "Withdraw a person's invitation, so that its link stops working. Without a name or ID, list the\n" +
			"invitations that people have not used yet.",
		RunE: func(cmd *cobra.Command, args []string) error {
			open, err := boxapi.ListUserInvitations.Get(cmd.Context(), a.apiClient())
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return a.printResult(open, func(w io.Writer) { fmt.Fprintln(w, describeUserInvitations(open)) })
			}
			return a.withdrawInvitation(cmd.Context(), open, strings.TrimSpace(args[0]))
		},
	}
}

// withdrawInvitation revokes the only one of the open invitations that has the given name or ID.
func (a *app) withdrawInvitation(ctx context.Context, open []boxapi.OpenUserInvitation, nameOrID string) error {
	matches := slices.DeleteFunc(slices.Clone(open), func(i boxapi.OpenUserInvitation) bool {
		return i.ID != nameOrID && !strings.EqualFold(strings.TrimSpace(i.Name), nameOrID)
	})
	switch {
	case len(matches) == 0:
		const text = "No open invitation has the name or ID %q. Nothing was changed. If it was used, the account exists; see redhen account list.\n%s"
		return &api.Error{Code: boxapi.CodeNoInvitation, Message: fmt.Sprintf(text, nameOrID, describeUserInvitations(open))}
	case len(matches) > 1:
		const text = "Several invitations have that name. Nothing was changed. Specify the ID of one.\n"
		return &api.Error{Code: api.CodeBadRequest, Message: text + describeUserInvitations(matches)}
	}
	err := boxapi.RevokeUserInvitation.Run(ctx, a.apiClient(), boxapi.UserInvitationRequest{ID: matches[0].ID})
	return a.printSuccessIfOK(err, "Withdrew the invitation for %s. Its link no longer works.", collation.DisplayName(matches[0].Name))
}

func describeUserInvitations(open []boxapi.OpenUserInvitation) string {
	if len(open) == 0 {
		return "No invitations for people are open."
	}
	var lines []string
	for _, i := range open {
		until := i.Expires.Local().Format("15:04 on 2 January")
		lines = append(lines, fmt.Sprintf("%s  %s, invited by %s, valid until %s", i.ID, collation.DisplayName(i.Name), i.InviterLogin, until))
	}
	return strings.Join(lines, "\n")
}
