package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/feature/splits"
)

// splitCommand returns the command "redhen circle split", with which keepers agree that the
// named boxes leave the circle and keep the data that they store.
func (a *app) splitCommand() *cobra.Command {
	var p splits.SplitRequest
	var previewOnly, copyFirst, withdraw bool
	cmd := &cobra.Command{
		Use: "split BOX...", Short: "Split boxes off from the circle, without erasing anything", Args: cobra.MinimumNArgs(1),
		Annotations: stdinHelpAnnotation("a keeper's password"),
		Long: "Split boxes off from the circle, without erasing anything. Either all leaving keepers sign, or\n" +
			"the staying keepers do. The boxes are excluded at once, and the secrets that they knew are\n" +
			"changed. They keep their data; see redhen circle recreate.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := requireFlags(cmd, "as"); err != nil {
				return err
			}
			p.LeavingBoxes, p.KeeperLogin = args, account.NormalizeLoginName(p.KeeperLogin)
			switch ctx := cmd.Context(); {
			case withdraw:
				err := splits.WithdrawSplit.Run(ctx, a.apiClient(), p)
				return a.printSuccessIfOK(err, "Your signature was withdrawn. The circle stays together.")
			case copyFirst:
				err := splits.CopyBeforeSplit.Run(ctx, a.apiClient(), p)
				return a.printSuccessIfOK(err, "Copying files. Run the same command with --dry-run to check whether both sides have everything.")
			default:
				return a.splitCircle(ctx, p, previewOnly)
			}
		},
	}
	cmd.Flags().StringVar(&p.KeeperLogin, "as", "", "`LOGIN` of the keeper who signs")
	cmd.Flags().BoolVar(&previewOnly, "dry-run", false, "only show what the split would do")
	cmd.Flags().BoolVar(&copyFirst, "copy", false, "only copy everybody's files to both sides")
	cmd.Flags().BoolVar(&withdraw, "cancel", false, "withdraw your signature while others have yet to sign")
	cmd.Flags().BoolVar(&p.AllowOneSidedFiles, "anyway", false, "split even if somebody's files would be on one side only")
	cmd.MarkFlagsMutuallyExclusive("dry-run", "copy", "cancel", "anyway")
	return a.withYesFlag(cmd)
}

func (a *app) splitCircle(ctx context.Context, p splits.SplitRequest, previewOnly bool) error {
	preview, err := splits.PreviewSplit.Call(ctx, a.apiClient(), p)
	if err != nil {
		return err
	}
	previewText := fmt.Sprintf("Leaving: %s. Staying: %s.\n%s\n%s", preview.LeavingBoxesText, preview.StayingBoxesText, strings.Join(preview.OneSidedDataMessages, "\n"), preview.RequiredSignersMessage)
	if previewOnly {
		return a.printSuccess("%s", previewText)
	}
	fmt.Fprintln(a.stderr, previewText)
	if err := a.confirm("Once everyone has signed, the leaving boxes are out of the circle permanently."); err != nil {
		return err
	}
	if p.Password, err = a.readPasswordOf(p.KeeperLogin); err != nil {
		return err
	}
	result, err := splits.SignSplit.Call(ctx, a.apiClient(), p)
	switch {
	case err != nil:
		return err
	case result.SignaturesStillNeeded == 1:
		return a.printSuccess("Recorded. One more keeper must confirm before this takes effect.")
	case result.SignaturesStillNeeded > 1:
		return a.printSuccess("Recorded. %d more keepers must confirm before this takes effect.", result.SignaturesStillNeeded)
	case !result.IsSplitCompleted:
		return a.printSuccess("Everyone has signed. The split takes effect automatically when enough of the remaining boxes are online.")
	}
	return a.printSuccess("Split %s off from the circle. To create a new circle, run redhen circle recreate on a box that left.", preview.LeavingBoxesText)
}

// refoundCommand returns "redhen circle recreate", which starts a new circle with the data of a box that
// has left its old one.
func (a *app) refoundCommand() *cobra.Command {
	var request splits.RecreateCircleRequest
	cmd := &cobra.Command{
		Use: "recreate NAME", Short: "Create a new circle from the data of a box that was split off or declared stolen", Args: cobra.ExactArgs(1),
		Annotations: stdinHelpAnnotation("the keeper's password"),
		Long: "Create a circle called NAME from the data of a box that was split off or declared stolen.\n" +
			"Accounts, passwords and files are kept. The web address and links stay with the old circle.\n" +
			"Boxes that were split off together with this one join the new circle.",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := requireFlags(cmd, "as"); err != nil {
				return err
			}
			request.Name, request.KeeperLogin = args[0], account.NormalizeLoginName(request.KeeperLogin)
			if request.Password, err = a.readPasswordOf(request.KeeperLogin); err != nil {
				return err
			}
			got, err := splits.RecreateCircle.Call(cmd.Context(), a.apiClient(), request)
			switch {
			case err != nil:
				return err
			case got.JoinsExistingCircle:
				return a.printSuccess("The circle %s was already created and includes this box. The box will restart and continue in that circle.", got.CircleName)
			}
			return a.printSuccess("Created circle %s with all data on this box.", got.CircleName)
		},
	}
	cmd.Flags().StringVar(&request.KeeperLogin, "as", "", "`LOGIN` of this box's keeper")
	cmd.Flags().BoolVar(&request.ExcludeOtherBoxes, "alone", false, "leave out the boxes that were split off together with this one")
	return cmd
}
