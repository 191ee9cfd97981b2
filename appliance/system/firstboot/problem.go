package firstboot

import (
	"slices"
	"strings"

	"redhen/appliance/i18n"
	"redhen/images/layout"
	"redhen/provision/seed"
)

// Problem is one thing that a person should know of the card, in any language.
type Problem struct {
	SeedProblem seed.Problem // on a card or a stick
	OnUSBStick  bool
	messageKey  string       // otherwise: a text of the start, "start.KEY"
	bootFault   layout.Fault // otherwise: of the system's own start
}

// Translate says it in a language.
func (p Problem) Translate(w *i18n.Translator) string {
	switch {
	case p.messageKey != "":
		return w.Translate("start." + p.messageKey)
	case p.OnUSBStick:
		return w.Translate("card.stick", "problem", DescribeSeedProblem(w, p.SeedProblem))
	case p.SeedProblem.Code != "":
		return DescribeSeedProblem(w, p.SeedProblem)
	}
	return w.Translate("system."+string(p.bootFault.Code), "disk", p.bootFault.Disk, "why", p.bootFault.Detail)
}

// DescribeSeedProblem says what is wrong on a card, and where.
func DescribeSeedProblem(w *i18n.Translator, p seed.Problem) string {
	text := w.Translate("card.wrong."+string(p.Code), "n", p.N)
	if p.Network != "" {
		text = w.Translate("card.of-network", "name", strings.ToValidUTF8(p.Network, "\uFFFD"), "problem", text)
	}
	if p.Field != "" {
		text = w.Translate("card.of-field", "field", p.Field, "problem", text)
	}
	switch {
	case p.Line > 0:
		return w.Translate("card.in-line", "file", p.File, "line", p.Line, "problem", text)
	case p.File != "":
		return w.Translate("card.in-file", "file", p.File, "problem", text)
	}
	return text
}

// TranslateProblems says all problems in a language.
func (st State) TranslateProblems(w *i18n.Translator) (all []string) {
	for _, p := range st.Problems {
		all = append(all, p.Translate(w))
	}
	return all
}

// addProblem adds a problem, once.
func (s *Setup) addProblem(p Problem) {
	s.updateState(func(st *State) {
		if !slices.Contains(st.Problems, p) {
			st.Problems = append(slices.Clone(st.Problems), p)
		}
	})
}
