package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"redhen/appliance/frontend/api"
	"redhen/appliance/public/domain"
)

// domainCommand returns "redhen name", which manages the circle's public domain name.
func (a *app) domainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "name", Short: "The name by which the circle is opened from everywhere", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			n, err := a.apiClient().DomainStatus(cmd.Context())
			if err != nil {
				return err
			}
			return a.printResult(n, func(w io.Writer) { printDomainStatus(w, n) })
		},
	}
	cmd.AddCommand(a.domainSetCommand(), &cobra.Command{
		Use: "remove", Short: "Forget the name; what its provider has stays there", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.apiClient().RemoveDomain(cmd.Context()); err != nil {
				return err
			}
			return a.printSuccess("The circle has no public name any more. At home everything works as before. Where the name still leads here, take it away at its provider.")
		},
	}, &cobra.Command{
		Use: "visitors on|off", Short: "Whether this box serves visitors of the name itself, or only passes them on to other houses", Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return a.setServeVisitors(cmd.Context(), args[0]) },
	})
	return cmd
}

func (a *app) setServeVisitors(ctx context.Context, setting string) error {
	if setting != "on" && setting != "off" {
		return &usageError{fmt.Errorf("visitors %q: want on or off", setting)}
	}
	if err := a.apiClient().SetServeVisitors(ctx, setting == "on"); err != nil {
		return err
	}
	if setting == "on" {
		return a.printSuccess("This box serves visitors.")
	}
	return a.printSuccess("This box serves no visitors. If they come to its door, it passes them on to other houses.")
}

type domainFlags struct {
	settings   domain.Settings
	manualDNS  bool
	rootCAFile string
}

func (a *app) domainSetCommand() *cobra.Command {
	var f domainFlags
	cmd := &cobra.Command{
		Use: "set NAME", Short: "Give the circle a name", Args: cobra.ExactArgs(1),
		Annotations: stdinHelpAnnotation("a token or key"),
		Long: "Give the circle a name by which it is opened from everywhere, such as hens.dedyn.io.\n" +
			"A free one is easiest had by the page “A name in the world”, which asks at desec.io for you. With a token of an account there\n" +
			"that may create domains:\n    redhen name set hens.dedyn.io\n" +
			"with the token on the input. For a name server of your own that takes signed updates:\n" +
			"    redhen name set hens.example.org --server ns.example.org --key-name redhen\n" +
			"with the key on the input, in base64. With --by-hand nothing is written anywhere: point the name at a house yourself.",
		RunE: func(cmd *cobra.Command, args []string) error {
			f.settings.Domain = args[0]
			return a.setDomain(cmd.Context(), f)
		},
	}
	cmd.Flags().StringVar(&f.settings.Zone, "zone", "", "the zone in which the name lies (default: the name itself)")
	cmd.Flags().StringVar(&f.settings.NameServer, "server", "", "a name server that takes signed updates (RFC 2136)")
	cmd.Flags().StringVar(&f.settings.TSIGKeyName, "key-name", "", "the name of its key")
	cmd.Flags().StringVar(&f.settings.TSIGAlgorithm, "key-alg", "", "the kind of its key (default hmac-sha256)")
	cmd.Flags().BoolVar(&f.manualDNS, "by-hand", false, "somebody points the name at the houses")
	cmd.Flags().StringVar(&f.settings.Email, "email", "", "an address for the authority that gives certificates")
	cmd.Flags().StringVar(&f.settings.ACMEDirectoryURL, "authority", "", "where certificates come from, an ACME directory (default Let's Encrypt)")
	cmd.Flags().StringVar(&f.rootCAFile, "roots", "", "a file with the certificate of an authority of your own")
	cmd.Flags().StringSliceVar(&f.settings.Resolvers, "resolver", nil, "host:port of name servers that tell whether a record has arrived (default the machine's)")
	return cmd
}

func (a *app) setDomain(ctx context.Context, f domainFlags) error {
	if f.rootCAFile != "" {
		pem, err := os.ReadFile(f.rootCAFile)
		if err != nil {
			return &usageError{fmt.Errorf("--roots: %w", err)}
		}
		f.settings.RootCAs = string(pem)
	}
	var err error
	switch {
	case f.manualDNS && f.settings.NameServer != "":
		return &usageError{fmt.Errorf("--by-hand and --server: want one of them")}
	case f.manualDNS:
		f.settings.Provider = domain.ProviderManual
	case f.settings.NameServer != "":
		f.settings.Provider = domain.ProviderRFC2136
		f.settings.TSIGSecret, err = a.readPassword("Key of " + f.settings.NameServer)
	default:
		f.settings.Provider = domain.ProviderDeSEC
		f.settings.Token, err = a.readPassword("Token of desec.io")
	}
	if err != nil {
		return err
	}
	if err := a.apiClient().SetDomain(ctx, f.settings); err != nil {
		return err
	}
	return a.printSuccess("The circle is called %s now. In a few minutes it can be opened at https://%s/, if a house is reached from outside: redhen name tells.", f.settings.Domain, f.settings.Domain)
}

// printDomainStatus prints the status of the circle's public domain name and its certificate.
func printDomainStatus(w io.Writer, n api.DomainStatus) {
	if n.Domain == "" {
		fmt.Fprintln(w, "The circle has no public name. Everything at home works without. For a free one: redhen name set --help")
		return
	}
	fmt.Fprintf(w, "The circle is opened at https://%s/\n", n.Domain)
	if len(n.HostNames) > 1 {
		fmt.Fprintf(w, "Each house has a name, too: %s.\n", strings.Join(n.HostNames[1:], ", "))
	}
	switch {
	case !n.CertExpiry.IsZero():
		fmt.Fprintf(w, "The certificate at this box holds until %s, and is renewed by itself before.\n", n.CertExpiry.Local().Format("2 January 2006"))
	case n.CertError != "":
		fmt.Fprintf(w, "This box could not get a certificate yet, and tries on. The authority said: %s\n", n.CertError)
	default:
		fmt.Fprintln(w, "This box has no certificate for it yet.")
	}
	if !n.HasPublicListener {
		fmt.Fprintln(w, "This box has no door for visitors; those of other houses bring them here.")
	}
	if !n.ServesVisitors {
		fmt.Fprintln(w, "This box serves no visitors: its keeper wants it so.")
	}
	if n.ProblemCode != "" {
		fmt.Fprintln(w, "Something keeps the name from leading home: redhen doctor tells what.")
	}
}
