package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/images/disk/flash"
)

// giftFlags holds the flags of "redhen gift".
type giftFlags struct {
	request                    api.GiftRequest
	wifiSSID, wifiCountry      string
	wifiOpen, wifiHidden       bool
	assumeYes                  bool
	settingsPath, giftCardPath string
}

func (a *app) giftCommand() *cobra.Command {
	var f giftFlags
	cmd := &cobra.Command{
		Use: "gift", Short: "Prepare a box as a gift, so that a friend only has to plug it in", Args: cobra.NoArgs,
		Annotations: stdinHelpAnnotation("the Wi-Fi password"),
		Long: "Prepare a box as a gift. Copy the file from --out to the first partition of the box's card as\n" +
			"redhen.toml. The box then joins by itself if it is plugged in within 30 days. The file contains\n" +
			"a secret, which the box erases.\n\n" +
			"On a box that runs from a card, --onto instead writes the box's own system to a card in its\n" +
			"reader.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			required := []string{"house", "box", "keeper", "out"}
			if f.request.TargetDevice != "" {
				required = required[:3]
			}
			if err := requireFlags(cmd, required...); err != nil {
				return err
			}
			return a.createGift(cmd, f)
		},
	}
	cmd.Flags().StringVar(&f.request.HouseName, "house", "", "name of the house that will have the box")
	cmd.Flags().StringVar(&f.request.BoxName, "box", "", "name of the box")
	cmd.Flags().StringVar(&f.request.RecipientLogin, "keeper", "", "name of the recipient")
	cmd.Flags().BoolVar(&f.request.AutoApprove, "waived", false, "admit the box without further approval")
	cmd.Flags().StringVar(&f.wifiSSID, "wifi", "", "name (SSID) of the recipient's Wi-Fi network")
	cmd.Flags().StringVar(&f.wifiCountry, "country", "", "two-letter country code for Wi-Fi")
	cmd.Flags().BoolVar(&f.wifiOpen, "wifi-open", false, "the Wi-Fi network has no password")
	cmd.Flags().BoolVar(&f.wifiHidden, "wifi-hidden", false, "the Wi-Fi network is hidden")
	cmd.Flags().StringVar(&f.settingsPath, "out", "", "file to create for the settings; it must not exist")
	cmd.Flags().StringVar(&f.request.TargetDevice, "onto", "", "SD card in this box's reader to erase and write, such as /dev/sda")
	cmd.Flags().BoolVar(&f.request.AllowAnyDisk, "any-disk", false, "allow a disk that does not look like an SD card")
	cmd.Flags().BoolVar(&f.assumeYes, "yes", false, "erase the card without asking")
	cmd.Flags().StringVar(&f.giftCardPath, "card", "", "file to create for the printable gift card; it must not exist")
	return cmd
}

func (a *app) createGift(cmd *cobra.Command, f giftFlags) error {
	if login := account.NormalizeLoginName(f.request.RecipientLogin); errors.Is(account.CheckLoginName(login), account.ErrInvalidLoginName) {
		f.request.RecipientLogin = account.SuggestLoginName(f.request.RecipientLogin)
	}
	if f.wifiSSID != "" {
		w := api.WifiNetwork{SSID: f.wifiSSID, Country: f.wifiCountry, Hidden: f.wifiHidden}
		if !f.wifiOpen {
			var err error
			if w.Password, err = a.readPassword("Password of the Wi-Fi " + f.wifiSSID); err != nil {
				return err
			}
		}
		f.request.WifiNetworks = []api.WifiNetwork{w}
	}
	for _, name := range []string{f.settingsPath, f.giftCardPath} { // check the output files first, so that a failure does not leave an unused invitation open
		if _, err := os.Lstat(name); name != "" && !errors.Is(err, fs.ErrNotExist) {
			return &usageError{fmt.Errorf("%s is there already: name a file that is not", name)}
		}
	}
	target, _ := flash.CheckTarget(os.DirFS("/"), f.request.TargetDevice) // the box itself rejects a target that cannot be written
	if err := a.confirmErase(flash.Target{Path: f.request.TargetDevice, IsDevice: f.request.TargetDevice != "", Description: "in this box's reader", HasBoxData: target.HasBoxData}, f.assumeYes); err != nil {
		return err
	}
	g, err := a.apiClient().CreateGift(cmd.Context(), f.request)
	if err != nil {
		return err
	}
	for name, content := range map[string]string{f.settingsPath: g.SettingsTOML, f.giftCardPath: g.GiftCardHTML} {
		if content == "" {
			continue // no settings file is needed if the box wrote the settings directly to the SD card
		}
		if err := writeNewPrivateFile(name, content); err != nil {
			return &api.Error{Code: "no-file", Message: fmt.Sprintf("The gift could not be written: %v. The circle was not changed, but its invite %s is open. Take it back with redhen invite --revoke, then try again elsewhere.", err, g.TicketID)}
		}
	}
	g.SettingsTOML, g.GiftCardHTML = f.settingsPath, f.giftCardPath // replace the contents with the file names, so that the output does not reveal their secrets
	return a.printResult(g, func(w io.Writer) { printGift(w, f, g) })
}

func (a *app) listSDCardsCommand() *cobra.Command {
	return &cobra.Command{
		Use: "cards", Short: "List the SD cards that redhen gift could write", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := a.apiClient().SDCardTargets(cmd.Context())
			if err != nil {
				return err
			}
			return a.printResult(list, func(w io.Writer) {
				for _, c := range list {
					fmt.Fprintf(w, "%s: %s\n", c.Device, c.Description)
				}
				if len(list) == 0 {
					fmt.Fprintln(w, "There is none. Put a card into a reader of the box; one that is in use does not count.")
				}
			})
		},
	}
}

// writeNewPrivateFile creates a file that only its owner can read, and fails if the file exists. It
// does nothing if name is empty.
func writeNewPrivateFile(name, content string) error {
	if name == "" {
		return nil
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteString(content)
	return errors.Join(err, f.Sync(), f.Close())
}

func printGift(w io.Writer, f giftFlags, g api.GiftResponse) {
	if g.WrittenDevice != "" {
		fmt.Fprintf(w, "The card of %s is written and was read back: %s. Put it into the box.\n", f.request.BoxName, g.WrittenDevice)
	} else {
		fmt.Fprintf(w, "The settings of %s are in %s: put that file onto the card of the box as redhen.toml.\n", f.request.BoxName, f.settingsPath)
	}
	if g.VersionHint != "" {
		fmt.Fprintln(w, g.VersionHint)
	}
	fmt.Fprintf(w, "It must be plugged in by %s. Code for whoever it is for, on paper:\n\n    %s\n\n", g.Expires.Format("2 January"), g.ClaimCode)
	if f.giftCardPath != "" {
		fmt.Fprintf(w, "The gift card to print is %s.\n", f.giftCardPath)
	}
	if f.request.AutoApprove {
		fmt.Fprintln(w, "It gets in without being asked: whoever has the file has it.")
	} else {
		fmt.Fprintf(w, "When it has been plugged in, let it in with: redhen invite --approve %s\n", f.request.BoxName)
	}
	fmt.Fprintf(w, "Take the gift back with: redhen invite --revoke %s\n", g.TicketID)
}
