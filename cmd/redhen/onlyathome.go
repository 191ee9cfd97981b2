package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api/boxapi"
)

func (a *app) passwordOnlyAtHomeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "password-only-at-home LOGIN [on|off]", Short: "Show or set whether a password is refused from the internet", Args: cobra.RangeArgs(1, 2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var setting boxapi.PasswordOnlyAtHome
			switch word := strings.ToLower(strings.TrimSpace(args[len(args)-1])); {
			case len(args) == 1:
				setting, err = boxapi.GetPasswordOnlyAtHome.Call(cmd.Context(), a.apiClient(), boxapi.AccountRequest{Login: args[0]})
			case word == "on" || word == "off":
				setting, err = boxapi.SetPasswordOnlyAtHome.Call(cmd.Context(), a.apiClient(), boxapi.SetPasswordOnlyAtHomeRequest{Login: args[0], Enabled: new(word == "on")})
			default:
				err = &usageError{fmt.Errorf("%q is neither on nor off", args[1])}
			}
			if err != nil {
				return err
			}
			return a.printResult(setting, func(w io.Writer) { printPasswordOnlyAtHome(w, setting) })
		},
	}
	return a.withOwnLogin(cmd, func(_ *cobra.Command, args []string) bool {
		isSetting := strings.EqualFold(args[0], "on") || strings.EqualFold(args[0], "off")
		return len(args) == 1 && isSetting && !strings.EqualFold(args[0], a.remote.Login)
	})
}

func printPasswordOnlyAtHome(w io.Writer, s boxapi.PasswordOnlyAtHome) {
	if s.Enabled {
		fmt.Fprintf(w, "On: the password of %s logs in only at home. App passwords and access keys work everywhere.\n", s.Login)
	} else {
		fmt.Fprintf(w, "Off: the password of %s also logs in from the internet.\n", s.Login)
	}
	if s.Enabled && s.PasskeyCount == 0 {
		fmt.Fprintln(w, "The account has no passkey, so logging in elsewhere needs a code from a device that is logged in.")
	}
	if len(s.OutdatedBoxes) > 0 {
		fmt.Fprintf(w, "To turn it on, first update %s.\n", strings.Join(s.OutdatedBoxes, ", "))
	}
}
