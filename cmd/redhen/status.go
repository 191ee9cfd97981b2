package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/system/firstboot"
)

func (a *app) statusCommand() *cobra.Command {
	var check bool
	cmd := &cobra.Command{
		Use: "status", Short: "Is everything safe?", Args: cobra.NoArgs,
		Long: "Is everything safe? Which houses are there, whose files are where, and what is there to do?\nFor programs, \"safe\" of --json is \"yes\" while two houses or more answer and have everything; \"no\" when the last copy of several is left, or files are lost; else \"not yet\".\nWhatever else is not as it should be stands in \"faults\". Before a house may be switched off, \"deciding\" of each space is to be as large as \"deciders\".",
		RunE: func(cmd *cobra.Command, _ []string) error {
			r, err := a.box().Status(cmd.Context())
			if err != nil {
				return a.startWords(cmd.Context(), err)
			}
			err = a.show(r, func(w io.Writer) { tellReport(w, r) })
			if err == nil && check && r.Safe != status.Yes {
				return &api.Error{Code: "not-safe", Sentence: r.Sentence}
			}
			return err
		},
	}
	cmd.Flags().BoolVar(&check, "check", false, `end with 1 unless "safe" is "yes"`)
	return cmd
}

// startWords says of a box that is in no circle yet what its card has it do; --json shows one that is stuck, too.
func (a *app) startWords(ctx context.Context, noReport error) error {
	box, err := a.box().Box(ctx)
	if err != nil || box.Start.IsZero() && box.Stuck.IsZero() {
		return noReport
	}
	if a.json {
		if err := a.show(box, nil); err != nil {
			return err
		}
	}
	said := api.Error{Code: string(box.Start.Doing), Sentence: box.Start.Sentence}
	if e, ok := errors.AsType[*api.Error](noReport); ok && box.Start.Doing == firstboot.Nothing {
		said = *e
	}
	if len(box.Start.Words) > 0 {
		said.Sentence += " Both of you should see: " + wordsLine(box.Start.Words)
	}
	if len(box.Start.Problems) > 0 {
		said.Sentence += " About the card: " + strings.Join(box.Start.Problems, " ")
	}
	return &said
}

// tellReport answers a keeper's questions. The first line is for programs; it has the old
// words for the egg of the calm line: "yes" a whole one, "not yet" a dashed one, "no" a red one.
func tellReport(w io.Writer, r status.Report) {
	if !onTerminal(w) {
		fmt.Fprintf(w, "safe: %s\n", r.Safe)
	}
	answer(w, "Is everything safe?", r.Sentence)
	var houses []string
	for _, h := range r.Houses {
		houses = append(houses, h.Name+": "+h.Reached.Words)
	}
	if r.Strangers.Words != "" {
		houses = append(houses, r.Strangers.Words)
	}
	answer(w, "Are all houses there?", houses...)
	answer(w, "Whose files are where?", whereabouts(r)...)
	if r.Drill != nil {
		answer(w, "Was a fire tried out?", r.Drill.Words)
	}
	var todo []string
	for _, f := range r.Told(true) {
		todo = append(todo, faultLines(f)...)
	}
	if len(todo) == 0 && slices.ContainsFunc(r.Houses, func(h status.House) bool { return h.Reached.How == status.Away }) {
		todo = []string{"Nothing yet. If a house stays offline, advice follows here."}
	} else if len(todo) == 0 {
		todo = []string{"Nothing."}
	}
	answer(w, "What is there to do?", todo...)
}

func answer(w io.Writer, question string, lines ...string) {
	fmt.Fprintln(w, question)
	for _, line := range lines {
		fmt.Fprintln(w, "  "+line)
	}
}

// whereabouts tells in which houses people's files are, those together that are kept alike.
func whereabouts(r status.Report) (lines []string) {
	var kept []string // after the names
	whose := map[string][]string{}
	for _, s := range r.Spaces {
		if title, how, ok := strings.Cut(s.Words, ": "); ok && s.Name != "" && !slices.Contains(whose[how], title) {
			if whose[how] == nil {
				kept = append(kept, how)
			}
			whose[how] = append(whose[how], title)
		}
	}
	for _, how := range kept {
		names := strings.Join(whose[how], ", ")
		if len(kept) == 1 && len(whose[how]) > 1 {
			names = "Everybody’s"
		}
		lines = append(lines, names+": "+how)
	}
	return lines
}

// onTerminal reports whether a person reads along.
func onTerminal(w io.Writer) bool {
	if p, ok := w.(printable); ok {
		w = p.Writer
	}
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

func tellFaults(w io.Writer, faults []status.Fault) {
	for _, f := range faults {
		fmt.Fprintf(w, "\n%s\n", strings.Join(faultLines(f), "\n"))
	}
}

// faultLines says what happened, and below it each answer behind its question.
func faultLines(f status.Fault) []string {
	lines := []string{f.What}
	for _, part := range [][2]string{{"Is anything lost?", f.Lost}, {"What heals by itself:", f.Heals}, {"The one thing to do:", f.Do}, {"Who can help:", f.Help}} {
		if part[1] != "" {
			lines = append(lines, "  "+part[0]+" "+part[1])
		}
	}
	return lines
}
