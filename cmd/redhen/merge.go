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
	"redhen/appliance/feature/merges"
	"redhen/appliance/feature/merges/circlemerge"
	"redhen/appliance/frontend/api"
)

// mergeCommand returns "redhen circle merge", which merges two circles into one.
func (a *app) mergeCommand() *cobra.Command {
	var m merges.MergeRequest
	var agree, cancelMerge, isDryRun bool
	var approve, reject string
	cmd := &cobra.Command{
		Use: "merge [INVITATION]", Short: "Merge two circles without erasing anything",
		Annotations: stdinHelpAnnotation("the password of the keeper who signs"),
		Long: "Merge two circles without erasing anything. The inviting circle keeps its name.\n\n" +
			"  inviting:  redhen invite box\n" +
			"  joining:   redhen circle merge INVITATION --dry-run   preview; changes nothing\n" +
			"  joining:   redhen circle merge INVITATION --as LOGIN  ask to join\n" +
			"  inviting:  redhen circle merge --approve CIRCLE       if both sides show the same words\n" +
			"  joining:   redhen circle merge --agree --as LOGIN     each other keeper\n\n" +
			"The rest is automatic. Without arguments, redhen circle merge shows the progress and the words to\n" +
			"compare.",
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			m.TicketText, m.KeeperLogin = strings.Join(args, " "), account.NormalizeLoginName(m.KeeperLogin)
			switch {
			case m.TicketText != "" && (agree || cancelMerge || approve+reject != ""):
				return &usageError{errors.New("an invitation can be combined only with --as or --dry-run")}
			case m.TicketText != "" && (isDryRun || a.isOldName && m.KeeperLogin == ""):
				return a.previewMerge(ctx, m.TicketText)
			case m.TicketText != "":
				if err := requireFlags(cmd, "as"); err != nil {
					return err
				}
				return a.proposeMerge(ctx, m)
			case agree:
				if err := requireFlags(cmd, "as"); err != nil {
					return err
				}
				return a.agreeToMerge(ctx, m)
			case cancelMerge:
				return a.printSuccessIfOK(merges.CancelMerge.Run(ctx, a.apiClient(), api.None{}), "Merge cancelled. This circle is unchanged.")
			case approve != "":
				return a.printSuccessIfOK(merges.ApproveMergeApplicant.Run(ctx, a.apiClient(), merges.MergeApplicantRequest{Circle: approve}), "Approved. The merge starts when all keepers of that circle have agreed.")
			case reject != "":
				return a.printSuccessIfOK(merges.RejectMergeApplicant.Run(ctx, a.apiClient(), merges.MergeApplicantRequest{Circle: reject}), "Rejected that circle. Its ticket no longer works.")
			}
			return a.printMergeStatus(ctx)
		},
	}
	cmd.Flags().StringVar(&m.KeeperLogin, "as", "", "`LOGIN` of the keeper who signs")
	cmd.Flags().BoolVar(&isDryRun, "dry-run", false, "only show what a merge with this invitation would do")
	cmd.Flags().BoolVar(&agree, "agree", false, "agree to the merge that another keeper requested")
	cmd.Flags().BoolVar(&cancelMerge, "cancel", false, "cancel the merge")
	cmd.Flags().StringVar(&approve, "approve", "", "accept the waiting circle with this name or ID")
	cmd.Flags().StringVar(&reject, "reject", "", "reject the waiting circle with this name or ID")
	cmd.MarkFlagsMutuallyExclusive("agree", "cancel", "approve", "reject", "dry-run")
	return a.withYesFlag(cmd)
}

func (a *app) previewMerge(ctx context.Context, ticket string) error {
	return printResponse(ctx, a, merges.PreviewMerge, merges.MergeRequest{TicketText: ticket}, func(w io.Writer, preview circlemerge.PreviewText) {
		printMergePreview(w, preview)
		fmt.Fprintf(w, "Nothing was changed. To ask to join, run: %s circle merge TICKET --as LOGIN\n", a.program())
	})
}

// proposeMerge prints a preview of the merge, and asks the other circle for it.
func (a *app) proposeMerge(ctx context.Context, m merges.MergeRequest) error {
	preview, err := merges.PreviewMerge.Call(ctx, a.apiClient(), merges.MergeRequest{TicketText: m.TicketText})
	if err != nil {
		return err
	}
	return a.signMerge(ctx, preview, m, "Merge requested. Compare the words that redhen circle merge shows in both circles, then ask your friend to approve.")
}

func (a *app) agreeToMerge(ctx context.Context, m merges.MergeRequest) error {
	pending, err := merges.GetMergeStatus.Get(ctx, a.apiClient())
	if err != nil || pending.Preview == nil {
		return a.printSuccessIfOK(err, "No merge is waiting for your agreement. Nothing was changed.")
	}
	m.TargetCircle = pending.TargetCircle
	return a.signMerge(ctx, *pending.Preview, m, "You have agreed for your boxes. Check the progress with redhen circle merge.")
}

// signMerge prints the preview, reads the keeper's password and submits the keeper's signature for
// the merge.
func (a *app) signMerge(ctx context.Context, preview circlemerge.PreviewText, m merges.MergeRequest, doneMessage string) (err error) {
	printMergePreview(a.stderr, preview)
	if err := a.confirm("A merge cannot be undone. Boxes can later leave only by a split."); err != nil {
		return err
	}
	if m.Password, err = a.readPasswordOf(m.KeeperLogin); err != nil {
		return err
	}
	return a.printSuccessIfOK(merges.SignMerge.Run(ctx, a.apiClient(), m), "%s", doneMessage)
}

func printMergePreview(w io.Writer, b circlemerge.PreviewText) {
	fmt.Fprintf(w, "%s\n%s\n\n%s\n\nWhat will not be transferred:\n%s\n\n", b.Heading, b.TargetCircleDescription, strings.Join(slices.Concat(b.Effects, b.NameChanges), "\n"), strings.Join(b.NotTransferred, "\n"))
}

func (a *app) printMergeStatus(ctx context.Context) error {
	return printResponse(ctx, a, merges.GetMergeStatus, api.None{}, func(w io.Writer, m merges.MergeStatus) {
		if len(m.Messages)+len(m.Applicants) == 0 {
			fmt.Fprintln(w, "No merge has been requested. See redhen circle merge --help.")
		}
		for _, line := range m.Messages {
			fmt.Fprintln(w, line)
		}
		if len(m.VerificationWords) > 0 {
			fmt.Fprintf(w, "Both of you should see:\n\n    %s\n\n", formatVerificationWords(m.VerificationWords))
		}
		a.printMergeApplicants(w, m.Applicants)
	})
}

func (a *app) printMergeApplicants(w io.Writer, list []merges.MergeApplicant) {
	for _, s := range list {
		fmt.Fprintf(w, "%s\nBoth of you should see:\n\n    %s\n\nIf the words match: %s circle merge --approve %s\n", strings.Join(s.Messages, "\n"), formatVerificationWords(s.VerificationWords), a.program(), s.Box)
	}
}
