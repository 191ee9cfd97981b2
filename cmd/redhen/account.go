package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/account"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
)

// accountCommand returns "redhen account", which manages users and their passwords, and uploads to their files.
func (a *app) accountCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "account", Short: "Manage accounts and passwords, and upload documents"}
	device := &cobra.Command{Use: "app-password", Aliases: []string{"device"}, Short: "Manage app passwords, each of which is for one program or device"}
	for _, sub := range []*cobra.Command{a.appPasswordAddCommand(), a.appPasswordListCommand(), a.appPasswordRemoveCommand()} {
		device.AddCommand(a.withOwnLogin(sub, nil))
	}
	cmd.AddCommand(
		a.accountAddCommand(), a.accountListCommand(), a.uploadCommand(), a.accountPasswordCommand(), a.resetLinkCommand(),
		a.passwordOnlyAtHomeCommand(), a.accountQuotaCommand(), device, a.accountDeleteCommand(),
	)
	return cmd
}

func (a *app) accountAddCommand() *cobra.Command {
	var fullName string
	cmd := &cobra.Command{
		Use: "add LOGIN", Short: "Add an account", Args: cobra.ExactArgs(1),
		Annotations: stdinHelpAnnotation("the password"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.apiClient().Check(api.Declaration(boxapi.AddAccount)); err != nil {
				return err
			}
			n := boxapi.AddAccountRequest{Login: account.NormalizeLoginName(args[0]), FullName: fullName}
			var err error
			if n.Password, err = a.readPassword("Password for " + n.Login); err != nil {
				return err
			}
			return printResponse(cmd.Context(), a, boxapi.AddAccount, n, func(w io.Writer, created boxapi.Account) {
				fmt.Fprintf(w, "Added account %s, which can log in at every house.\n", created.Login)
			})
		},
	}
	cmd.Flags().StringVar(&fullName, "name", "", "the person's full name")
	return cmd
}

func (a *app) accountListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the accounts", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printResponse(cmd.Context(), a, boxapi.ListAccounts, api.None{}, func(w io.Writer, list []boxapi.Account) {
				for _, p := range list {
					line := p.Login
					if p.FullName != "" {
						line += " (" + p.FullName + ")"
					}
					if len(p.KeptBoxNames) > 0 {
						line += ", keeps " + strings.Join(p.KeptBoxNames, ", ")
					}
					fmt.Fprintln(w, line)
				}
			})
		},
	}
}

func (a *app) accountPasswordCommand() *cobra.Command {
	var reset bool
	cmd := &cobra.Command{
		Use: "password LOGIN", Short: "Change a password", Args: cobra.ExactArgs(1),
		Annotations: stdinHelpAnnotation("the old and the new password, one per line"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			p := boxapi.SetPasswordRequest{Login: args[0]}
			if reset {
				err = a.apiClient().Check(api.Declaration{Access: api.AtMachine, Page: "/forgot"})
			} else {
				p.OldPassword, err = a.readPasswordOf(p.Login)
			}
			if err != nil {
				return err
			}
			if p.Password, err = a.readPassword("New password"); err != nil {
				return err
			}
			if err := boxapi.SetPassword.Run(cmd.Context(), a.apiClient(), p); err != nil {
				return withInheritHint(err, reset, "needs-house")
			}
			return a.printSuccess("Changed the password of %s and ended all its sessions.", args[0])
		},
	}
	cmd.Flags().BoolVar(&reset, "reset", false, "do not ask for the old password; a keeper then cannot sign until another keeper confirms (see redhen keeper)")
	return a.withOwnLogin(cmd, nil)
}

func (a *app) accountDeleteCommand() *cobra.Command {
	return a.withYesFlag(&cobra.Command{
		Use: "delete LOGIN", Short: "Delete an account permanently, and keep its files", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			const warning = "This deletes the account %s with its password, passkeys, app passwords, access keys and runner tokens.\n" +
				"Links to its own files stop working. Its files and albums are kept, but it can never log in again."
			if err := a.confirm(fmt.Sprintf(warning, args[0])); err != nil {
				return err
			}
			a.offerNameTransfer(cmd.Context(), func(h boxapi.NameHolder) bool { return h.Account == "" || h.LoginName == args[0] })
			err := boxapi.RemoveAccount.Run(cmd.Context(), a.apiClient(), boxapi.RemoveAccountRequest{Login: args[0]})
			return a.printSuccessIfOK(err, "Removed account %s. Its files, albums and album links are kept. Links to its own files, its access keys and its runner tokens no longer work.\n"+
				"Its websites, buckets and services pass to another manager. If there is none, keepers choose an owner on the Photos tab.", args[0])
		},
	})
}

func (a *app) appPasswordAddCommand() *cobra.Command {
	var waits bool
	cmd := &cobra.Command{
		Use: "add LOGIN LABEL", Short: "Create an app password", Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return printResponse(cmd.Context(), a, boxapi.AddAppPassword, boxapi.AddAppPasswordRequest{Login: args[0], Label: args[1], WaitsForBackup: waits}, func(w io.Writer, d boxapi.AppPassword) {
				fmt.Fprintf(w, "Password for %s (ID %s):\n\n    %s\n\nCopy it now. It is not stored and cannot be shown again.\n", d.Label, d.ID, d.Password)
			})
		},
	}
	cmd.Flags().BoolVar(&waits, "wait-for-copies", false, "let uploads succeed only once two houses have them, for an app that deletes photos (needs format level 5)")
	return cmd
}

func (a *app) appPasswordListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list LOGIN", Short: "List the app passwords of an account", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return printResponse(cmd.Context(), a, boxapi.ListAppPasswords, boxapi.AccountRequest{Login: args[0]}, func(w io.Writer, list []boxapi.AppPassword) {
				for _, d := range list {
					fmt.Fprintf(w, "%s  %s, created %s\n", d.ID, d.Label, d.CreatedAt.Format("2 Jan 2006"))
				}
			})
		},
	}
}

func (a *app) appPasswordRemoveCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove LOGIN ID", Short: "Revoke an app password", Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := boxapi.RemoveAppPassword.Run(cmd.Context(), a.apiClient(), boxapi.RemoveAppPasswordRequest{Login: args[0], ID: args[1]})
			return a.printSuccessIfOK(err, "App password revoked.")
		},
	}
}
