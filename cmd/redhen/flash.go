package main

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/appliance/system/update"
	"redhen/images/disk/card"
	"redhen/images/disk/flash"
	"redhen/provision/atomicfile"
	"redhen/provision/bootconfig"
)

// flashFlags holds the flags of "redhen card write".
type flashFlags struct {
	imagePath, imageSHA256, settingsFile, giftCardPath                            string
	circleName, houseName, boxName, keeperName, joinTicket, timeZone, wifiCountry string
	wifiSSID, boardName                                                           string
	signingKeyFiles                                                               []string
	wifiOpen, wifiHidden, allowAnyDisk, allowUnsigned                             bool
}

func (a *app) flashCommand() *cobra.Command {
	var f flashFlags
	cmd := &cobra.Command{
		Use: "write TARGET", Short: "Write an image and its settings to an SD card", Args: cobra.ExactArgs(1),
		Annotations: stdinHelpAnnotation("the Wi-Fi password"),
		Long: "Write an image to TARGET, which is an SD card's device or a file, and verify it by reading it\n" +
			"back. Everything on TARGET is erased. Without settings, the box waits for somebody to claim it\n" +
			"on its web page. With an invitation, it joins automatically when plugged in. Its recipient then\n" +
			"needs the printable gift sheet, which this command also creates.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if f.imagePath == "" {
				return missingImageError()
			}
			return a.runFlash(cmd, args[0], f)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.imagePath, "image", "", `image to write: an .img or .img.xz file, its URL, or "own" for the system of the box that runs this command`)
	flags.StringVar(&f.boardName, "board", "", "add the boot loader of this board to the uefi-arm64 image: "+flash.BoardNames())
	flags.StringVar(&f.imageSHA256, "sha256", "", "expected SHA-256 checksum of an image given by URL")
	flags.StringSliceVar(&f.signingKeyFiles, "key", nil, "file with the public key that must have signed the image (default on a box: the keys that it trusts for updates)")
	flags.BoolVar(&f.allowUnsigned, "unsigned", false, "do not verify the image's signature")
	flags.StringVar(&f.settingsFile, "settings", "", "settings file written by redhen invite gift")
	flags.StringVar(&f.giftCardPath, "sheet", "", "file to create for the printable gift sheet; it must not exist (default gift-card.html, if nobody has a code for the box yet)")
	flags.StringVar(&f.circleName, "circle", "", "name of the circle to create or, with an invitation, to join")
	flags.StringVar(&f.houseName, "house", "", "name of the house that will have the box")
	flags.StringVar(&f.boxName, "box", "", "name of the box")
	flags.StringVar(&f.keeperName, "keeper", "", "username of the box's keeper")
	flags.StringVar(&f.joinTicket, "ticket", "", "invitation with which the box joins a circle")
	flags.StringVar(&f.timeZone, "time-zone", "", "time zone, such as Europe/Berlin")
	flags.StringVar(&f.wifiSSID, "wifi", "", "name (SSID) of the Wi-Fi network")
	flags.StringVar(&f.wifiCountry, "country", "", "two-letter country code for Wi-Fi")
	flags.BoolVar(&f.wifiOpen, "wifi-open", false, "the Wi-Fi network has no password")
	flags.BoolVar(&f.wifiHidden, "wifi-hidden", false, "the Wi-Fi network is hidden")
	flags.BoolVar(&f.allowAnyDisk, "any-disk", false, "allow a disk that does not look like an SD card")
	return a.withYesFlag(cmd)
}

func (a *app) runFlash(cmd *cobra.Command, targetPath string, f flashFlags) error {
	target, err := flash.CheckTarget(os.DirFS("/"), targetPath)
	if err != nil {
		return explainFlashError(err)
	}
	if !target.LooksLikeSDCard && !f.allowAnyDisk {
		return explainFlashError(&flash.RefusedError{Message: fmt.Sprintf("%s does not look like an SD card: it is a %s. Nothing was changed. To use it anyway, add --any-disk.", target.Path, target.Description)})
	}
	board, err := flash.FindBoard(f.boardName)
	if err != nil && f.boardName != "" {
		return explainFlashError(err)
	}
	s, err := a.buildCardSettings(f)
	if err != nil {
		return err
	}
	giftCard, err := newGiftCardFile(&s, f.giftCardPath)
	if err != nil {
		return err
	}
	if err := a.confirmErase(target); err != nil {
		return err
	}
	image, err := a.openImage(cmd.Context(), f)
	if err != nil {
		return explainFlashError(err)
	}
	defer image.Close()
	if f.boardName != "" {
		if image, err = flash.CopyWithLoader(cmd.Context(), image, board); err != nil {
			return explainFlashError(err)
		}
		defer image.Close()
	}
	if err := giftCard.write(); err != nil {
		return err
	}
	if err := flash.WriteImage(cmd.Context(), target, image, s, a.progressPrinter()); err != nil {
		giftCard.remove()
		return explainFlashError(err)
	}
	message := "The data was verified. Insert the SD card into the box and plug the box in." + giftCard.userMessage()
	if s.IsZero() {
		message += " The SD card has no settings, so set up the box at http://redhen.local/."
	}
	return a.printSuccess("SD card written: %s. %s", target.Description, message)
}

// openImage opens the image that is to be written and verifies its signature.
func (a *app) openImage(ctx context.Context, f flashFlags) (image *os.File, err error) {
	switch {
	case f.imagePath == "own":
		return a.imageOfRunningSystem(ctx)
	case flash.IsHTTPURL(f.imagePath):
		image, err = flash.DownloadImage(ctx, f.imagePath, f.imageSHA256, a.progressPrinter())
	default:
		image, err = flash.OpenImage(ctx, f.imagePath)
	}
	if err != nil || f.allowUnsigned {
		return image, err
	}
	keys, err := loadSigningKeys(f.signingKeyFiles)
	if err == nil {
		err = flash.CheckSignature(ctx, image, keys...)
	}
	if err != nil {
		image.Close()
		return nil, err
	}
	return image, nil
}

// loadSigningKeys returns the public keys in the given files. Without files it returns the keys
// that this box trusts.
func loadSigningKeys(files []string) (keys []ed25519.PublicKey, err error) {
	for _, path := range files {
		k, err := flash.ReadPublicKey(path)
		if err != nil {
			return nil, err
		}
		keys = append(keys, k)
	}
	if here, err := update.LocalConfig(); err == nil && len(files) == 0 {
		return here.TrustedKeys, nil
	}
	return keys, nil
}

// imageOfRunningSystem creates an image of the system that runs on this box.
func (a *app) imageOfRunningSystem(ctx context.Context) (*os.File, error) {
	here, err := update.LocalConfig()
	if err != nil {
		return nil, &flash.RefusedError{Message: fmt.Sprintf("This machine does not run from a redhen SD card, so it has no system to copy (%v). Nothing was changed. Specify an image with --image.", err)}
	}
	own, _ := here.SDCardInstallTarget()
	return flash.NewRunningSystem(here.RunningRelease, own.RunningSlot(), own.BootDir, own.RootDevice(own.RunningSlot()), a.stateDir).BuildImage(ctx)
}

// buildCardSettings builds the settings that a new box reads from its SD card, from the flags and
// the optional settings file. It validates them with the same parser that the box uses.
func (a *app) buildCardSettings(f flashFlags) (bootconfig.Settings, error) {
	s := bootconfig.Settings{
		CircleName: f.circleName, HouseName: f.houseName, BoxName: f.boxName, KeeperLogin: f.keeperName, JoinTicket: bootconfig.Secret(f.joinTicket), TimeZone: f.timeZone, WifiCountry: f.wifiCountry,
	}
	if f.wifiSSID != "" {
		w := bootconfig.WifiNetwork{SSID: f.wifiSSID, Hidden: f.wifiHidden}
		if !f.wifiOpen {
			password, err := a.readPassword("Password for Wi-Fi network " + f.wifiSSID)
			if err != nil {
				return s, err
			}
			w.Passphrase = bootconfig.Secret(password)
		}
		s.WifiNetworks = []bootconfig.WifiNetwork{w}
	}
	s, problems := bootconfig.ParseRedhenTOML(bootconfig.EncodeTOML(s))
	if len(problems) > 0 {
		return s, &usageError{errors.New(firstboot.DescribeSettingsProblem(i18n.English(), problems[0]))}
	}
	if f.settingsFile == "" {
		return s, nil
	}
	b, err := atomicfile.Read(f.settingsFile, bootconfig.MaxFileSize)
	if err != nil {
		return s, &usageError{fmt.Errorf("--settings: %w", err)}
	}
	file, problems := bootconfig.ParseRedhenTOML(b)
	if len(problems) > 0 {
		return s, &usageError{errors.New(firstboot.DescribeSettingsProblem(i18n.English(), problems[0]))}
	}
	return s.MergeOver(file), nil
}

// confirmErase asks the user to confirm that everything on an SD card may be erased.
func (a *app) confirmErase(t flash.Target) error {
	if !t.IsDevice || a.isOldName && a.assumeYes {
		return nil
	}
	warning := fmt.Sprintf("Everything on %s (%s) will be erased.", t.Path, t.Description)
	if t.HasBoxData {
		warning = "This SD card contains a box's data. Anything that is not stored in another house will be lost.\n" + warning
	}
	if !a.isOldName {
		return a.confirm(warning)
	}
	fmt.Fprint(a.stderr, warning, " Type yes to continue: ")
	line, _ := a.readPassword("Type yes") // a read error counts as no
	if strings.TrimSpace(line) == "yes" {
		return nil
	}
	return &api.Error{Code: "not-agreed", Message: "Nothing was written. Type yes at the prompt, or add --yes."}
}

// progressPrinter returns a callback that prints the progress in steps of ten percent.
func (a *app) progressPrinter() card.ProgressFunc {
	last := ""
	return func(stage card.WriteStage, done, size int64) {
		if now := fmt.Sprintf("%s: %d %%", stage, done*10/size*10); now != last {
			last = now
			fmt.Fprintln(a.stderr, now)
		}
	}
}

// explainFlashError converts an error of package flash into a message for the user.
func explainFlashError(err error) error {
	if r, ok := errors.AsType[*flash.RefusedError](err); ok {
		return &api.Error{Code: "refused", Message: r.Message}
	}
	return &api.Error{Code: "flash", Message: flash.ExplainWriteError(err)}
}
