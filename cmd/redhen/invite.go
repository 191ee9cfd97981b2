package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/merges"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n"
	"redhen/provision/pair/qr"
)

func (a *app) inviteCommand() *cobra.Command {
	var pending bool
	var approve, reject, revoke string
	cmd := &cobra.Command{
		Use: "invite", Short: "Invite boxes and people, and approve boxes that ask to join", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx := cmd.Context()
			switch {
			case approve != "":
				return a.approveBox(ctx, approve)
			case reject != "":
				return a.rejectBox(ctx, reject)
			case revoke != "":
				return a.cancelInvitation(ctx, revoke)
			case pending:
				return a.printPendingInvites(ctx)
			}
			return &usageError{errors.New("specify one of: invite box, account, gift, list, approve, reject, cancel or extend")}
		},
	}
	cmd.Flags().BoolVar(&pending, "pending", false, "list the waiting boxes and the open invitations")
	cmd.Flags().StringVar(&approve, "approve", "", "admit the waiting box with this name or ID")
	cmd.Flags().StringVar(&reject, "reject", "", "reject the waiting box with this name or ID, and revoke its invitation unless it is a gift")
	cmd.Flags().StringVar(&revoke, "revoke", "", "revoke the invitation with this ID")
	cmd.MarkFlagsMutuallyExclusive("pending", "approve", "reject", "revoke")
	cmd.AddCommand(
		a.inviteBoxCommand(),
		a.inviteAccountCommand(),
		a.giftCommand(),
		&cobra.Command{
			Use: "list", Short: "List the boxes that ask to join, and the open invitations for boxes", Args: cobra.NoArgs,
			RunE: func(cmd *cobra.Command, _ []string) error { return a.printPendingInvites(cmd.Context()) },
		},
		oneArgumentCommand("approve BOX", "Let a waiting box join, after you have compared the words", a.approveBox),
		oneArgumentCommand("reject BOX", "Reject a waiting box, and cancel its invitation unless it is a gift", a.rejectBox),
		oneArgumentCommand("cancel ID", "Cancel the invitation for a box, or a gift", a.cancelInvitation),
		a.inviteWithdrawCommand(),
		oneArgumentCommand("extend ID", "Give a gift another 30 days to join", a.extendGift),
	)
	return cmd
}

func (a *app) approveBox(ctx context.Context, box string) error {
	err := boxapi.ApproveBox.Run(ctx, a.apiClient(), boxapi.PendingBoxRequest{Box: box})
	return a.printSuccessIfOK(err, "%s has joined the circle.", box)
}

func (a *app) rejectBox(ctx context.Context, box string) error {
	err := boxapi.RejectBox.Run(ctx, a.apiClient(), boxapi.PendingBoxRequest{Box: box})
	return a.printSuccessIfOK(err, "Rejected %s. Unless it is a gift, its ticket no longer works. Create a new one with redhen invite box.", box)
}

func (a *app) cancelInvitation(ctx context.Context, id string) error {
	err := boxapi.RevokeTicket.Run(ctx, a.apiClient(), boxapi.TicketRequest{Ticket: id})
	return a.printSuccessIfOK(err, "Invitation revoked.")
}

func (a *app) inviteBoxCommand() *cobra.Command {
	var request boxapi.InviteBoxRequest
	var validFor time.Duration
	cmd := &cobra.Command{
		Use: "box", Short: "Create an invitation for one box", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			request.LifetimeSeconds = int64(math.Ceil(validFor.Seconds())) // rounds up, because zero means ten minutes
			return printResponse(cmd.Context(), a, boxapi.InviteBox, request, func(w io.Writer, t boxapi.Ticket) { a.printTicket(w, t, request.AutoApprove) })
		},
	}
	cmd.Flags().BoolVar(&request.AutoApprove, "auto-approve", false, "admit the box without approval, for scripts and gifts")
	cmd.Flags().DurationVar(&validFor, "valid-for", 0, "how long the invitation is valid (default 10m)")
	return cmd
}

func (a *app) printTicket(w io.Writer, t boxapi.Ticket, waived bool) {
	if code, err := qr.Encode(t.Link); err == nil {
		fmt.Fprintln(w, code.TerminalText())
	}
	fmt.Fprintf(w, "Ticket:  %s\nLink:    %s\nID:      %s\nValid for one box until %s.\n", t.Text, t.Link, t.ID, t.Expires.Format("15:04 on 2 January"))
	if t.RequiredVersionHint != "" {
		fmt.Fprintln(w, t.RequiredVersionHint)
	}
	if t.Disk.Message != "" {
		fmt.Fprintln(w, t.Disk.Message, i18n.English().Translate("quota.disk.extra"))
	}
	printDiagnosis(w, t.Warning)
	if waived {
		fmt.Fprintln(w, "Anyone who has this ticket can join without approval. Share it only with the intended person.")
		return
	}
	fmt.Fprintf(w, "On the new box: redhen join TICKET --house … --box … --keeper …\nThen here:      %s invite list, and %[1]s invite approve BOX if the words match.\n", a.program())
}

func (a *app) inviteAccountCommand() *cobra.Command {
	return &cobra.Command{
		Use: "account NAME", Short: "Invite a person who needs no box", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := boxapi.InviteUserRequest{FullName: args[0]} // no login name is given here; the sign-up page suggests an unused one
			return printResponse(cmd.Context(), a, boxapi.InviteUser, request, func(w io.Writer, inv boxapi.UserInvitation) {
				fmt.Fprintf(w, "%s can create an account at this link, or at the same path on any other box in the circle:\n\n    %s/welcome/%s\n\nValid for one person until %s.\n",
					args[0], a.invitationBaseURL(cmd.Context()), inv.Code, inv.Expires.Format("15:04 on 2 January"))
			})
		},
	}
}

// invitationBaseURL returns the base of a link for somebody else. It prefers the circle's public name,
// because the address at which this machine reaches the box may work nowhere else.
func (a *app) invitationBaseURL(ctx context.Context) string {
	if name, err := boxapi.GetDomain.Get(ctx, a.apiClient()); err == nil && name.URL != "" {
		return name.URL
	}
	return a.webBaseURL(ctx)
}

func (a *app) printPendingInvites(ctx context.Context) error {
	inv, err := boxapi.ListInvites.Get(ctx, a.apiClient())
	if err != nil {
		return err
	}
	merge, _ := merges.GetMergeStatus.Get(ctx, a.apiClient()) // the error is ignored: a box on an older release does not support circle merges
	return a.printResult(inv, func(w io.Writer) {
		a.printMergeApplicants(w, merge.Applicants)
		if len(inv.PendingBoxes)+len(merge.Applicants) == 0 {
			fmt.Fprintln(w, "No boxes are waiting for approval.")
		}
		for _, b := range inv.PendingBoxes {
			if b.NeedsUpdate {
				fmt.Fprintf(w, "%s at %s was reported as lost and is back with its data, but is too old to rejoin. See redhen status for what to do.\n\n", b.BoxName, b.HouseName)
				continue
			}
			if b.IsRejoining {
				fmt.Fprintf(w, "%s at %s was reported as lost and has been back with its data since %s. Let it rejoin with %s invite approve %s.\n\n", b.BoxName, b.HouseName, b.WaitingSince.Format("15:04"), a.program(), b.BoxName)
				continue
			}
			whose := "kept by "
			if b.IsGift {
				whose = "a gift for "
			}
			fmt.Fprintf(w, "%s at %s, %s, waiting since %s (ID %s):\n\n    %s\n\n", b.BoxName, b.HouseName, whose+b.KeeperName, b.WaitingSince.Format("15:04"), b.ID, formatVerificationWords(b.VerificationWords))
			if b.KeeperHasAccount {
				fmt.Fprintf(w, "%s already has an account in the circle and entered the correct password.\n", b.KeeperName)
			}
			if b.JoinsExistingHouse {
				fmt.Fprintf(w, "%s already has a box. One fire could destroy both.\n", b.HouseName)
			}
		}
		for _, t := range inv.Tickets {
			what := "An invitation"
			if t.GiftHouse != "" {
				what = "The gift for " + strings.TrimPrefix(t.GiftPerson+" at "+t.GiftHouse, " at ")
			}
			if t.State == "open" {
				fmt.Fprintf(w, "%s is valid until %s (ID %s).\n", what, t.Expires.Format("15:04 on 2 January"), t.ID)
				printDiagnosis(w, t.Diagnosis)
			} else if t.State == "expired" && t.GiftHouse != "" {
				fmt.Fprintf(w, "%s has expired. To let it join, run: %s invite extend %s\n", what, a.program(), t.ID)
			}
		}
		printFaults(w, inv.OutdatedBoxes)
	})
}
