package container

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"

	"github.com/google/nftables"
)

// Docker and ufw set the policy of iptables' FORWARD chain to DROP, which no other table can overrule.
// Each has a chain for the rules of others, in which this file accepts the packets of programs. The
// tables of this package still filter those packets. Docker's nftables backend drops nothing foreign,
// and needs no rule.

// iptablesChains returns the chains that get the rules.
func iptablesChains() []string {
	return []string{
		"DOCKER-USER",       // Docker never changes its rules (setupUserChain in moby's libnetwork)
		"ufw-after-forward", // follows the rules of "ufw route", and is emptied by "ufw reload"
	}
}

// iptablesRules returns the rules as "iptables -S" prints them.
func iptablesRules() []string {
	return []string{
		"-i " + linkPrefix + "+ -m comment --comment redhen -j ACCEPT",
		"-o " + linkPrefix + "+ -m conntrack --ctstate RELATED,ESTABLISHED -m comment --comment redhen -j ACCEPT",
	}
}

// addIptablesRules inserts the rules that are missing. Older versions of Docker end their chain with
// RETURN, so the rules go to the top.
func addIptablesRules() error {
	return forEachIptablesRule(func(program, chain, rule string, count int) error {
		if count > 0 {
			return nil
		}
		_, err := runIptables(program, "-I "+chain+" "+rule)
		return err
	})
}

// removeIptablesRules also removes copies, which iptables-restore may have brought back.
func removeIptablesRules() error {
	return forEachIptablesRule(func(program, chain, rule string, count int) (err error) {
		for range count {
			_, deleteErr := runIptables(program, "-D "+chain+" "+rule)
			err = errors.Join(err, deleteErr)
		}
		return err
	})
}

// forEachIptablesRule tells fn how often each rule is in each chain that exists.
func forEachIptablesRule(fn func(program, chain, rule string, count int) error) (err error) {
	for _, program := range iptablesProgramsInUse() {
		for _, chain := range iptablesChains() {
			listing, listErr := runIptables(program, "-S "+chain)
			if exit, ok := errors.AsType[*exec.ExitError](listErr); ok && exit.ExitCode() == 1 {
				continue // there is no such chain; a busy lock has the code 4
			} else if listErr != nil {
				err = errors.Join(err, listErr)
				continue
			}
			for _, rule := range iptablesRules() {
				err = errors.Join(err, fn(program, chain, rule, strings.Count(listing, "-A "+chain+" "+rule+"\n")))
			}
		}
	}
	return err
}

// iptablesProgramsInUse returns the variants of iptables that have a filter table. Running the legacy
// one would create its table.
func iptablesProgramsInUse() (programs []string) {
	if path, err := exec.LookPath("iptables-nft"); err == nil {
		var conn nftables.Conn
		if _, err := conn.ListTableOfFamily("filter", nftables.TableFamilyIPv4); err == nil {
			programs = append(programs, path)
		}
	}
	if path, err := exec.LookPath("iptables-legacy"); err == nil {
		if slices.Contains(strings.Fields(readText("/proc/thread-self/net/ip_tables_names")), "filter") {
			programs = append(programs, path)
		}
	}
	return programs
}

// runIptables returns the output of iptables for arguments that contain no spaces.
func runIptables(program, args string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, strings.Fields("--wait 5 "+args)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", program, args, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(out), nil
}
