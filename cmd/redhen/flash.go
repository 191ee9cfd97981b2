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
	"redhen/provision/seed"
)

// flashFlags are the flags of redhen flash.
type flashFlags struct {
	image, sum, settings, card                        string
	circle, house, box, keeper, ticket, zone, country string
	wifi                                              string
	keys                                              []string
	wifiOpen, wifiHidden, yes, anyDisk, unsigned      bool
}

func (a *app) flashCommand() *cobra.Command {
	var f flashFlags
	cmd := &cobra.Command{
		Use: "flash TARGET", Short: "Write the card of a box, with its settings", Args: cobra.ExactArgs(1),
		Annotations: reads("a Wi-Fi's password"),
		Long:        "Write the card of a box: TARGET is the card's device, or a file. Everything on it is lost.\nWhat is written is read back. Without settings the box waits to be claimed on its page.\nWith a ticket it joins by itself where it is plugged in; whoever gets it needs the gift card, a page that is made as well.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := need(cmd, "image"); err != nil {
				return err
			}
			return a.flash(cmd, args[0], f)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&f.image, "image", "", "the image: .img or .img.xz, its address, or \"own\" for the system of the box on which this runs")
	flags.StringVar(&f.sum, "sha256", "", "what an image from an address must be")
	flags.StringSliceVar(&f.keys, "key", nil, "file with the public key that must have signed the image (default, on a box: one whose updates it takes)")
	flags.BoolVar(&f.unsigned, "unsigned", false, "take an image whoever made it, and whatever was changed in it")
	flags.StringVar(&f.settings, "settings", "", "file with settings, as redhen gift writes it")
	flags.StringVar(&f.card, "card", "", "file for the gift card, a page to print; it must not exist (default gift-card.html, where nobody has a code for the box yet)")
	flags.StringVar(&f.circle, "circle", "", "name of the circle to begin or, with a ticket, to join")
	flags.StringVar(&f.house, "house", "", "name of the house that the box goes to")
	flags.StringVar(&f.box, "box", "", "name of the box")
	flags.StringVar(&f.keeper, "keeper", "", "login name of the box's keeper")
	flags.StringVar(&f.ticket, "ticket", "", "ticket with which the box joins a circle")
	flags.StringVar(&f.zone, "time-zone", "", "such as Europe/Berlin")
	flags.StringVar(&f.wifi, "wifi", "", "name of the Wi-Fi")
	flags.StringVar(&f.country, "country", "", "two letters of the country, for the Wi-Fi")
	flags.BoolVar(&f.wifiOpen, "wifi-open", false, "that Wi-Fi has no password")
	flags.BoolVar(&f.wifiHidden, "wifi-hidden", false, "that Wi-Fi does not announce itself")
	flags.BoolVar(&f.yes, "yes", false, "do not ask before everything on the card is lost")
	flags.BoolVar(&f.anyDisk, "any-disk", false, "write to a disk that does not look like a card, too")
	return cmd
}

func (a *app) flash(cmd *cobra.Command, to string, f flashFlags) error {
	target, err := flash.Look(os.DirFS("/"), to)
	if err != nil {
		return flashWords(err)
	}
	if !target.Sure && !f.anyDisk {
		return flashWords(&flash.Refusal{Sentence: fmt.Sprintf("%s does not look like a card: it is a %s. Nothing was changed. If you are sure, add --any-disk.", target.Path, target.Words)})
	}
	s, err := a.settings(f)
	if err != nil {
		return err
	}
	paper, err := newPaper(&s, f.card)
	if err != nil {
		return err
	}
	if err := a.agree(target, f.yes); err != nil {
		return err
	}
	image, err := a.image(cmd.Context(), f)
	if err != nil {
		return flashWords(err)
	}
	defer image.Close()
	if err := paper.write(); err != nil {
		return err
	}
	if err := flash.Write(cmd.Context(), target, image, s, a.tellProgress()); err != nil {
		paper.drop()
		return flashWords(err)
	}
	what := "It was read back and is right. Put it into the box and plug the box in." + paper.words()
	if s.IsZero() {
		what += " It has no settings: the box waits to be claimed on its page, http://redhen.local/."
	}
	return a.done("The card is written: %s. %s", target.Words, what)
}

// image opens the image that is to be written, and looks who signed it.
func (a *app) image(ctx context.Context, f flashFlags) (image *os.File, err error) {
	switch {
	case f.image == "own":
		return a.ownImage(ctx)
	case flash.IsAddress(f.image):
		image, err = flash.Fetch(ctx, f.image, f.sum, a.tellProgress())
	default:
		image, err = flash.Open(ctx, f.image)
	}
	if err != nil || f.unsigned {
		return image, err
	}
	keys, err := signers(f.keys)
	if err == nil {
		err = flash.Signed(ctx, image, keys...)
	}
	if err != nil {
		image.Close()
		return nil, err
	}
	return image, nil
}

// signers are the keys in files or, without any, those that this box trusts.
func signers(files []string) (keys []ed25519.PublicKey, err error) {
	for _, path := range files {
		k, err := flash.ReadKey(path)
		if err != nil {
			return nil, err
		}
		keys = append(keys, k)
	}
	if here, err := update.Here(); err == nil && len(files) == 0 {
		return here.Keys, nil
	}
	return keys, nil
}

// ownImage makes an image of the system that runs here.
func (a *app) ownImage(ctx context.Context) (*os.File, error) {
	here, err := update.Here()
	if err != nil {
		return nil, &flash.Refusal{Sentence: fmt.Sprintf("This machine does not run from a card, so there is nothing to write another from (%v). Nothing was changed. Name an image with --image.", err)}
	}
	own, _ := here.Card()
	return flash.OwnOf(here.Running, own.Running(), own.Boot, own.Root(own.Running()), a.state).Image(ctx)
}

// settings makes the seed of the flags, checked as the box will check it.
func (a *app) settings(f flashFlags) (seed.Seed, error) {
	s := seed.Seed{
		Circle: f.circle, House: f.house, Box: f.box, Keeper: f.keeper, Ticket: seed.Secret(f.ticket), TimeZone: f.zone, Country: f.country,
	}
	if f.wifi != "" {
		w := seed.Wifi{SSID: f.wifi, Hidden: f.wifiHidden}
		if !f.wifiOpen {
			password, err := a.password("Password of the Wi-Fi " + f.wifi)
			if err != nil {
				return s, err
			}
			w.Passphrase = seed.Secret(password)
		}
		s.Wifi = []seed.Wifi{w}
	}
	s, problems := seed.ParseRedhen(seed.Render(s))
	if len(problems) > 0 {
		return s, &usageError{errors.New(firstboot.Explain(i18n.English(), problems[0]))}
	}
	if f.settings == "" {
		return s, nil
	}
	b, err := atomicfile.Read(f.settings, seed.MaxFile)
	if err != nil {
		return s, &usageError{fmt.Errorf("--settings: %w", err)}
	}
	file, problems := seed.ParseRedhen(b)
	if len(problems) > 0 {
		return s, &usageError{errors.New(firstboot.Explain(i18n.English(), problems[0]))}
	}
	return s.Over(file), nil
}

// agree asks at a keyboard whether everything on a card may be lost.
func (a *app) agree(t flash.Target, yes bool) error {
	if yes || !t.Device {
		return nil
	}
	if t.Box {
		fmt.Fprintln(a.err, "A box has kept its data there. What no other house keeps of that is lost with it.")
	}
	fmt.Fprintf(a.err, "Everything on %s (%s) will be lost. Write to it? Type yes: ", t.Path, t.Words)
	line, _ := a.password("Type yes") // no line is no yes
	if strings.TrimSpace(line) == "yes" {
		return nil
	}
	return &api.Error{Code: "not-agreed", Sentence: "Nothing was written. Type yes when asked, or add --yes."}
}

// tellProgress tells how far it is, in steps of ten per cent.
func (a *app) tellProgress() card.Progress {
	last := ""
	return func(stage card.Stage, done, size int64) {
		if now := fmt.Sprintf("%s: %d %%", stage, done*10/size*10); now != last {
			last = now
			fmt.Fprintln(a.err, now)
		}
	}
}

// flashWords turns an error of the flash package into a person's words.
func flashWords(err error) error {
	if r, ok := errors.AsType[*flash.Refusal](err); ok {
		return &api.Error{Code: "refused", Sentence: r.Sentence}
	}
	return &api.Error{Code: "flash", Sentence: flash.Explain(err)}
}
