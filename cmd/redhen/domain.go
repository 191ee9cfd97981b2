package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/i18n/userinput"
	"redhen/appliance/public/domain"
)

// domainCommand returns "redhen domain", which manages the circle's public domain name.
func (a *app) domainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "domain", Aliases: []string{"name"}, Short: "Show or set the circle's web address", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printResponse(cmd.Context(), a, boxapi.GetDomain, api.None{}, a.printDomainStatus)
		},
	}
	cmd.AddCommand(a.routerTestCommand(), a.domainSetCommand(), a.acceptRelayCommand(), a.leaveRelayCommand(), a.endFormerNameCommand(), a.ctSearchCommand())
	cmd.AddCommand(&cobra.Command{
		Use: "remove", Short: "Remove the web address; its records at the DNS provider stay", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.warnOfEndedName(cmd.Context(), ""); err != nil {
				return err
			}
			err := boxapi.RemoveDomain.Run(cmd.Context(), a.apiClient(), api.None{})
			return a.printSuccessIfOK(err, "Removed the circle's public name. Local access is unaffected. Delete any remaining DNS records at the provider.")
		},
	}, &cobra.Command{
		Use: "home-only on|off", Short: "Set whether the web address serves only HTTPS at home, without remote access", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.setHomeOnly(cmd.Context(), args[0]) },
	}, &cobra.Command{
		Use: "visitors on|off", Short: "Set whether this box serves internet visitors itself or only forwards them to other houses", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.setServeVisitors(cmd.Context(), args[0]) },
	})
	return cmd
}

func (a *app) setServeVisitors(ctx context.Context, setting string) error {
	if setting != "on" && setting != "off" {
		return &usageError{fmt.Errorf("visitors %q: must be on or off", setting)}
	}
	if err := boxapi.SetServeVisitors.Run(ctx, a.apiClient(), api.ToggleRequest{On: setting == "on"}); err != nil {
		return err
	}
	if setting == "on" {
		return a.printSuccess("This box serves visitors.")
	}
	return a.printSuccess("This box does not serve visitors. It forwards their connections to other houses.")
}

func (a *app) setHomeOnly(ctx context.Context, typed string) error {
	setting := userinput.Normalize(typed)
	if setting != "on" && setting != "off" {
		return &usageError{fmt.Errorf("home-only %q: must be on or off", typed)}
	}
	if err := boxapi.SetHomeOnly.Run(ctx, a.apiClient(), api.ToggleRequest{On: setting == "on"}); err != nil {
		return err
	}
	return a.printNewName(ctx)
}

type domainFlags struct {
	settings   domain.Settings
	manualDNS  bool
	rootCAFile string
}

func (f *domainFlags) addCertificateFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.settings.ACMEContactEmail, "email", "", "contact email address for the certificate authority")
	cmd.Flags().StringVar(&f.settings.ACMEDirectoryURL, "authority", "", "URL of the certificate authority's ACME directory; only at the box's machine (default Let's Encrypt)")
	cmd.Flags().StringVar(&f.rootCAFile, "roots", "", "file with the root certificate of a private certificate authority; only at the box's machine")
	cmd.Flags().StringSliceVar(&f.settings.Resolvers, "resolver", nil, "host:port of the DNS resolvers that check whether a record is visible; only at the box's machine (default this machine's)")
}

// readRootCAs reads the file that --roots names, if any, into the settings.
func (f *domainFlags) readRootCAs() error {
	if f.rootCAFile == "" {
		return nil
	}
	pem, err := os.ReadFile(f.rootCAFile)
	if err != nil {
		return &usageError{fmt.Errorf("--roots: %w", err)}
	}
	f.settings.RootCAs = string(pem)
	return nil
}

func (a *app) domainSetCommand() *cobra.Command {
	var f domainFlags
	cmd := &cobra.Command{
		Use: "set NAME", Short: "Set the circle's web address", Args: cobra.ExactArgs(1),
		Annotations: stdinHelpAnnotation("a token or key"),
		Long: "Set the circle's web address, such as hens.dedyn.io. The easiest way to get a free one\n" +
			"is the web page “Remote access”, which registers one at desec.io.\n\n" +
			"Pass the token from desec.io, Duck DNS or Cloudflare on standard input. With your own DNS server,\n" +
			"pass its TSIG key in base64.\n\n" +
			"With --by-hand, redhen writes no DNS records, and you point the name at a house yourself.\n" +
			"Otherwise it also writes a CAA record, except at Duck DNS. Other servers that get certificates\n" +
			"for NAME or its subdomains then need a CAA record of their own.",
		RunE: func(cmd *cobra.Command, args []string) error {
			f.settings.Domain = args[0]
			return a.setDomain(cmd.Context(), f)
		},
	}
	cmd.Flags().StringVar(&f.settings.DNSProvider, "provider", "", "desec, duckdns or cloudflare (default: duckdns for its names, and otherwise desec)")
	cmd.Flags().BoolVar(&f.settings.HomeOnly, "home-only", false, "use the web address only for HTTPS at home, and open no ports")
	cmd.Flags().StringVar(&f.settings.Zone, "zone", "", "DNS zone that contains the name (default: the name itself)")
	cmd.Flags().StringVar(&f.settings.NameServer, "server", "", "DNS server that accepts signed updates (RFC 2136)")
	cmd.Flags().StringVar(&f.settings.TSIGKeyName, "key-name", "", "TSIG key name for --server")
	cmd.Flags().StringVar(&f.settings.TSIGAlgorithm, "key-alg", "", "TSIG algorithm for --server (default hmac-sha256)")
	cmd.Flags().BoolVar(&f.manualDNS, "by-hand", false, "do not update DNS; you maintain the records yourself")
	cmd.Flags().Uint16Var(&f.settings.Port, "port", 0, "HTTPS port of the web address, 443 or 8443 (default: chosen by testing the routers)")
	f.addCertificateFlags(cmd)
	return cmd
}

func (a *app) setDomain(ctx context.Context, f domainFlags) error {
	err := f.readRootCAs()
	if err != nil {
		return err
	}
	switch {
	case f.settings.Port != 0 && f.settings.Port != domain.DefaultPort && f.settings.Port != domain.AlternatePort:
		return &usageError{fmt.Errorf("--port %d: must be 443 or 8443", f.settings.Port)}
	case f.manualDNS && f.settings.NameServer != "":
		return &usageError{fmt.Errorf("--by-hand and --server cannot be used together")}
	case f.settings.DNSProvider != "" && (f.manualDNS || f.settings.NameServer != ""):
		return &usageError{fmt.Errorf("--provider cannot be used with --by-hand or --server")}
	case f.manualDNS && f.settings.HomeOnly:
		return &usageError{fmt.Errorf("--by-hand and --home-only cannot be used together")}
	case f.manualDNS:
		f.settings.DNSProvider = domain.ProviderManual
	case f.settings.NameServer != "":
		f.settings.DNSProvider = domain.ProviderRFC2136
		f.settings.TSIGSecret, err = a.readPassword("Key for " + f.settings.NameServer)
	default:
		typed := strings.ReplaceAll(userinput.Normalize(f.settings.DNSProvider), " ", "")
		provider, ok := domain.ProviderByID(cmp.Or(typed, domain.DefaultProvider(f.settings.Domain)))
		if !ok {
			return &usageError{fmt.Errorf("--provider %q: must be desec, duckdns or cloudflare", f.settings.DNSProvider)}
		}
		f.settings.DNSProvider = provider.ID
		f.settings.Token, err = a.readPassword(provider.Name + " token")
	}
	if err != nil {
		return err
	}
	if err := a.warnOfNewName(ctx, f.settings.Domain, f.settings.Port); err != nil {
		return err
	}
	if err := boxapi.SetDomain.Run(ctx, a.apiClient(), f.settings); err != nil {
		return err
	}
	return a.printNewName(ctx)
}

// printNewName confirms the name that the box has stored, with the port that it has chosen.
func (a *app) printNewName(ctx context.Context) error {
	n, err := boxapi.GetDomain.Get(ctx, a.apiClient())
	if err != nil {
		return err
	}
	if n.HomeOnly {
		return a.printSuccess("The name %s is for HTTPS at home only. It will work in a few minutes. Check with redhen domain.", n.Domain)
	}
	return a.printSuccess("Set the circle's public name to %s. https://%s/ will work in a few minutes if a house or relay is reachable from the internet. Check with redhen domain.", n.Domain, n.WithPort(n.Domain))
}

func (a *app) routerTestCommand() *cobra.Command {
	return &cobra.Command{
		Use: "test", Short: "Test the routers and suggest the easiest way to remote access", Args: cobra.NoArgs,
		Long: "Test which houses and relays can be reached from the internet. This takes up to 30 seconds.\n" +
			"Without a web address, each box asks its router to open ports 443 and 8443 for two minutes.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			result, err := boxapi.TestRouters.Get(cmd.Context(), a.apiClient())
			if err != nil {
				return err
			}
			n, err := boxapi.GetDomain.Get(cmd.Context(), a.apiClient())
			if err != nil {
				return err
			}
			if n.Domain == "" {
				return a.printResult(result, func(w io.Writer) { printRouterTest(w, result) })
			}
			n.Reachability = result
			return a.printResult(result, func(w io.Writer) { printRemoteAccess(w, n) })
		},
	}
}

func (a *app) acceptRelayCommand() *cobra.Command {
	var f domainFlags
	cmd := &cobra.Command{
		Use: "relay LINK [LABEL]", Short: "Accept a relay's invitation, with or without a name in its zone", Args: cobra.RangeArgs(1, 2),
		Long: "Accept a relay's invitation. To test the relay first, run redhen relay check LINK.\n\n" +
			"With LABEL, the circle's web address becomes LABEL.ZONE. The relay's operator controls that name,\n" +
			"and could impersonate the circle, collect passwords and read files with them.\n\n" +
			"Without LABEL, the circle only uses the relay. With a name at desec.io, the operator cannot\n" +
			"impersonate it. An operator always sees names, addresses, times and amounts of traffic.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				f.settings.Domain = args[1]
			}
			return a.acceptRelayInvitation(cmd.Context(), args[0], f)
		},
	}
	f.addCertificateFlags(cmd)
	return cmd
}

func (a *app) acceptRelayInvitation(ctx context.Context, link string, f domainFlags) error {
	if err := f.readRootCAs(); err != nil {
		return err
	}
	s := f.settings
	if s.Domain != "" {
		if err := a.warnOfNewName(ctx, s.Domain, 0); err != nil {
			return err
		}
	}
	err := boxapi.AcceptRelayInvitation.Run(ctx, a.apiClient(), boxapi.RelayInvitationRequest{
		Invitation: link, Label: s.Domain, ACMEDirectoryURL: s.ACMEDirectoryURL, RootCAs: s.RootCAs, ACMEContactEmail: s.ACMEContactEmail, Resolvers: s.Resolvers,
	})
	if err != nil {
		return err
	}
	if s.Domain == "" {
		return a.printSuccess("The circle now uses the relay. If it has no public name yet, get one with redhen domain set.")
	}
	return a.printNewName(ctx)
}

func (a *app) leaveRelayCommand() *cobra.Command {
	return &cobra.Command{
		Use: "leave RELAY", Short: "Stop using a relay whose invitation the circle accepted", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			err := boxapi.LeaveRelay.Run(cmd.Context(), a.apiClient(), boxapi.NameRequest{Name: args[0]})
			return a.printSuccessIfOK(err, "The circle no longer uses the relay %s.", args[0])
		},
	}
}

func (a *app) endFormerNameCommand() *cobra.Command {
	return &cobra.Command{
		Use: "end NAME", Short: "Stop serving a former web address, and log out the apps that still use it", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.warnOfEndedName(cmd.Context(), args[0]); err != nil {
				return err
			}
			err := boxapi.RemoveFormerName.Run(cmd.Context(), a.apiClient(), boxapi.NameRequest{Name: args[0]})
			return a.printSuccessIfOK(err, "Ended the former name %s. Apps that still used it must be connected again.", args[0])
		},
	}
}

func (a *app) ctSearchCommand() *cobra.Command {
	return &cobra.Command{
		Use: "ct-search URL|default|off", Short: "Choose the Certificate Transparency search that watches the web address", Args: cobra.ExactArgs(1),
		Long: "Choose where the circle searches daily for certificates that others have obtained for its web address.\n" +
			"URL is the base URL of a service with the API of Cert Spotter, which is the default.",
		RunE: func(cmd *cobra.Command, args []string) error {
			request := boxapi.CTSearchRequest{CTSearch: args[0]}
			if args[0] == "default" {
				request.CTSearch = ""
			}
			err := boxapi.SetCTSearch.Run(cmd.Context(), a.apiClient(), request)
			return a.printSuccessIfOK(err, "Set the Certificate Transparency search to %s.", args[0])
		},
	}
}
