package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api/boxapi"
)

func (a *app) resetLinkCommand() *cobra.Command {
	var request boxapi.ResetLinkRequest
	cmd := &cobra.Command{
		Use: "reset-link LOGIN", Short: "Create a link for somebody who has forgotten their password", Args: cobra.ExactArgs(1),
		Long: "Create a link with which somebody else chooses a new password. It works once, at any house, and\n" +
			"expires after a day. Anyone who has the link can take over the account. When it is used, the\n" +
			"activity log names the keeper who created it.",
		Annotations: stdinHelpAnnotation("the keeper's password"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := requireFlags(cmd, "as"); err != nil {
				return err
			}
			request.Login = args[0]
			if a.remote == nil { // over the network, the request itself carries the password
				request.Password, err = a.readPasswordOf(account.NormalizeLoginName(request.As))
			}
			if err != nil {
				return err
			}
			reset, err := boxapi.CreateResetLink.Call(cmd.Context(), a.apiClient(), request)
			if err != nil {
				return err
			}
			return a.printResetLink(reset, a.invitationBaseURL(cmd.Context())+"/reset/"+reset.Code)
		},
	}
	cmd.Flags().StringVar(&request.As, "as", "", "`LOGIN` of the keeper who creates the link")
	return cmd
}

func (a *app) printResetLink(reset boxapi.ResetLink, link string) error {
	result := struct {
		boxapi.ResetLink
		Link string `json:"link"`
	}{reset, link}
	return a.printResult(result, func(w io.Writer) {
		fmt.Fprintf(w, "%s can choose a new password at this link, or at the same path on any other box in the circle:\n\n", reset.Login)
		fmt.Fprintf(w, "    %s\n\nIt works once, until %s.\n", link, reset.Expires.Local().Format("15:04 on 2 January"))
		fmt.Fprintln(w, strings.Join(reset.Warnings, "\n"))
	})
}
