package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"redhen/appliance/feature/services"
	"redhen/appliance/feature/services/service"
	"redhen/appliance/feature/services/serviceapi"
	"redhen/appliance/frontend/api"
)

// serviceBackupReader lets "redhen backup extract" write the programs of hosted services.
var serviceBackupReader = services.ReadBackup

const noIssuerText = "none, because the circle has no public name (see redhen domain)"

func (a *app) serviceCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "service", Short: "Run programs on the boxes, such as Gitea or Vaultwarden", Args: cobra.NoArgs,
		Long: "Run programs on the boxes, or give a program that runs elsewhere a login, a web address and a bucket.",
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		a.serviceListCommand(), a.serviceCreateCommand(), a.serviceSetCommand(), a.serviceTokenCommand(), a.serviceRunCommand(),
		managerCommand("move NAME", "Stop the program of a service, and let another box or a standby runner take over", a.moveService),
		managerCommand("secret NAME", "Create a new OpenID Connect client secret, which replaces the old one", a.resetClientSecret),
		managerCommand("revoke NAME ID", "Revoke a runner token", a.revokeRunnerToken),
		managerCommand("remove NAME", "Turn a service off, and delete it with its bucket after 30 days", a.removeService),
		managerCommand("restore NAME", "Restore a removed service", a.restoreService),
		a.serviceDeleteCommand(),
	)
	cmd.AddCommand(a.hostedServiceCommands()...)
	return cmd
}

// managerCommand returns a command that requires --as and the arguments that use names.
func managerCommand(use, short string, run func(ctx context.Context, as string, args []string) error) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.ExactArgs(strings.Count(use, " "))}
	as := cmd.Flags().String("as", "", "`LOGIN` of a manager of the service (required at the box)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if slices.ContainsFunc(args, func(arg string) bool { return strings.Trim(arg, "./") == "" }) { // these would change the request's path
			return &usageError{fmt.Errorf("usage: %s", cmd.UseLine())}
		}
		if err := requireFlags(cmd, "as"); err != nil {
			return err
		}
		return run(cmd.Context(), *as, args)
	}
	return cmd
}

func (a *app) serviceListCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "list", Short: "List the services and their runners", Args: cobra.NoArgs}
	as := cmd.Flags().String("as", "", "list only the services that this user manages, or all for a keeper")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return printResponse(cmd.Context(), a, serviceapi.ListServices, api.UserRequest{As: *as}, func(w io.Writer, list []service.Overview) {
			if len(list) == 0 {
				fmt.Fprintln(w, "There are no services. Create one with redhen service create NAME --as LOGIN.")
			}
			for _, s := range list {
				writeService(w, s)
			}
		})
	}
	return cmd
}

func addServiceSettingsFlags(cmd *cobra.Command, s *serviceapi.ServiceSettings) {
	cmd.Flags().StringVar(&s.Audience, "audience", "", "who can use the service: managers (as for a new service), circle or public")
	cmd.Flags().StringArrayVar(&s.RedirectURIs, "redirect", nil, "`URL` to which a login may return; repeat the flag for several")
	cmd.Flags().StringArrayVar(&s.LogoutURIs, "logout-redirect", nil, "`URL` to which a logout may return (default: any at the host of a --redirect)")
	cmd.Flags().StringVar(&s.ClientType, "client-type", "", "confidential (as for a new service), or public for an app that uses PKCE and no secret")
	cmd.Flags().StringArrayVar(&s.OpenPaths, "open-path", nil,
		"`PATH` that anyone may request, because the program has its own login for it; repeat the flag for several")
	cmd.Flags().StringVar(&s.EmailDomain, "email-domain", "",
		"`DOMAIN` of the users' placeholder addresses, whose owner gets their mail (at first redhen.invalid)")
}

func (a *app) serviceCreateCommand() *cobra.Command {
	var settings serviceapi.ServiceSettings
	cmd := managerCommand("create NAME", "Create a service", func(ctx context.Context, as string, args []string) error {
		return a.printService(serviceapi.CreateService.Call(ctx, a.apiClient(), serviceapi.CreateServiceRequest{Service: args[0], As: as, ServiceSettings: settings}))
	})
	addServiceSettingsFlags(cmd, &settings)
	return cmd
}

func (a *app) serviceSetCommand() *cobra.Command {
	var r serviceapi.UpdateServiceRequest
	cmd := managerCommand("set NAME", "Change the settings, domains or managers of a service", func(ctx context.Context, as string, args []string) error {
		r.RedirectURIs = slices.DeleteFunc(r.RedirectURIs, func(uri string) bool { return uri == "" })
		r.LogoutURIs = slices.DeleteFunc(r.LogoutURIs, func(uri string) bool { return uri == "" })
		r.OpenPaths = slices.DeleteFunc(r.OpenPaths, func(path string) bool { return path == "" })
		r.Service, r.As = args[0], as
		return a.printService(serviceapi.UpdateService.Call(ctx, a.apiClient(), r))
	})
	cmd.Long = "Change the settings, one domain or one manager of a service. The URLs given with --redirect\n" +
		"or --logout-redirect replace the previous ones, and an empty URL removes them all.\n" +
		"The same holds for --open-path."
	addServiceSettingsFlags(cmd, &r.ServiceSettings)
	cmd.Flags().StringVar(&r.AddDomain, "add-domain", "", "custom domain to add")
	cmd.Flags().StringVar(&r.RemoveDomain, "remove-domain", "", "custom domain to remove")
	cmd.Flags().StringVar(&r.AddManager, "add-manager", "", "username of a manager to add")
	cmd.Flags().StringVar(&r.RemoveManager, "remove-manager", "", "username of a manager to remove")
	cmd.Flags().BoolVar(&r.UsesCurrentName, "use-current-name", false, "move the login from a former web address to the current one")
	cmd.MarkFlagsOneRequired("audience", "redirect", "logout-redirect", "client-type", "open-path", "email-domain", "use-current-name",
		"add-domain", "remove-domain", "add-manager", "remove-manager")
	return cmd
}

func (a *app) serviceTokenCommand() *cobra.Command {
	var r serviceapi.RunnerTokenRequest
	cmd := managerCommand("token NAME", "Print a new token with which a runner connects to this box", func(ctx context.Context, as string, args []string) error {
		r.Service, r.As = args[0], as
		return printResponse(ctx, a, serviceapi.AddRunnerToken, r, func(w io.Writer, token serviceapi.RunnerToken) { fmt.Fprintln(w, token.Token) })
	})
	cmd.Flags().StringVar(&r.Label, "label", "", "name of the runner's machine")
	return cmd
}

func (a *app) resetClientSecret(ctx context.Context, as string, args []string) error {
	return printResponse(ctx, a, serviceapi.ResetClientSecret, serviceapi.ServiceRequest{Service: args[0], As: as}, func(w io.Writer, c serviceapi.ServiceClient) {
		fmt.Fprintf(w, "Issuer:        %s\nClient ID:     %s\nClient secret: %s\n", cmp.Or(c.Issuer, noIssuerText), c.ClientID, c.ClientSecret)
		fmt.Fprintln(w, "The secret is shown only once.")
	})
}

func (a *app) revokeRunnerToken(ctx context.Context, as string, args []string) error {
	err := serviceapi.RevokeRunnerToken.Run(ctx, a.apiClient(), serviceapi.RevokeRunnerTokenRequest{Service: args[0], As: as, ID: args[1]})
	return a.printSuccessIfOK(err, "Revoked the token %s.", args[1])
}

func (a *app) removeService(ctx context.Context, as string, args []string) error {
	err := serviceapi.RemoveService.Run(ctx, a.apiClient(), serviceapi.ServiceRequest{Service: args[0], As: as})
	return a.printSuccessIfOK(err, "Removed %s. You can undo this for 30 days with redhen service restore. "+
		"Until then it keeps its name, unless you delete it with redhen service delete.", args[0])
}

func (a *app) restoreService(ctx context.Context, as string, args []string) error {
	err := serviceapi.RestoreService.Run(ctx, a.apiClient(), serviceapi.ServiceRequest{Service: args[0], As: as})
	return a.printSuccessIfOK(err, "Restored %s. If it has runners, start them again.", args[0])
}

// printService prints the result of a request that returns a service.
func (a *app) printService(s service.Overview, err error) error {
	if err != nil {
		return err
	}
	return a.printResult(s, func(w io.Writer) { writeService(w, s) })
}

func writeService(w io.Writer, s service.Overview) {
	if !s.RemovedAt.IsZero() {
		fmt.Fprintf(w, "%s (removed on %s)\n", s.Name, s.RemovedAt.Local().Format(time.DateOnly))
		return
	}
	fmt.Fprintln(w, s.Name)
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(label, value string) { fmt.Fprintf(table, "  %s\t%s\n", label, value) }
	if len(s.Runners) == 0 && s.Program == nil {
		row("Runners", "none (only needed to host the program; see redhen service token)")
	} else {
		row("Address", cmp.Or(s.URL, "/~"+s.Name+"/ at any box (no public address yet)"))
	}
	if s.Program != nil {
		writeProgram(row, s)
	}
	row("Audience", s.Audience)
	for _, path := range s.OpenPaths {
		row("Open path", path)
	}
	row("Managers", strings.Join(s.Managers, ", "))
	row("Issuer", cmp.Or(s.Issuer, noIssuerText))
	for _, warning := range s.NameWarnings {
		row("New name", warning)
	}
	if len(s.NameWarnings) > 0 && s.CanUseCurrentName {
		row("New name", "To switch to it permanently, run redhen service set "+s.Name+" --use-current-name")
	}
	if s.EmailDomain != "" && s.EmailDomain != service.NeutralEmailDomain {
		row("Email domain", s.EmailDomain)
	}
	if s.ClientType == service.ClientPublic {
		row("Client type", "public (PKCE, no secret needed)")
	} else if !s.HasClientSecret {
		row("Client secret", "none yet (see redhen service secret)")
	}
	for _, uri := range s.RedirectURIs {
		row("Redirect", uri)
	}
	for _, uri := range s.LogoutURIs {
		row("After logout", uri)
	}
	for _, d := range s.Domains {
		row("Domain", strings.TrimSpace(d.Domain+": "+d.Status+" "+d.Advice))
	}
	for _, r := range s.Runners {
		row("Runner "+r.ID, describeRunner(r))
	}
	table.Flush()
}

func describeRunner(r service.RunnerStatus) string {
	text := fmt.Sprintf("%s (%s): %s", r.Label, r.Owner, r.State)
	if r.House != "" {
		text += " at " + r.House
	}
	if r.State == "running" && !r.IsListening {
		text += ", but not listening on its port"
	}
	if r.LostAtHouse != "" {
		text += ", connection lost while running at " + r.LostAtHouse
	}
	if r.Failure != "" {
		text += ", " + r.Failure
	}
	if !r.LastRan.IsZero() && r.State != "running" {
		text += ", last ran " + r.LastRan.Local().Format(time.DateTime)
	}
	return text
}
