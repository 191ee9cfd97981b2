package circlestate

import (
	"slices"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// SubmitPetition submits a membership change that key has signed and that may need the signatures
// of further keepers. Such a pending change is called a petition. The read function reads the
// circle state, and submit commits a command.
//
// Keepers who sign at the same moment each open a petition of their own, because the signed bodies
// have different timestamps. SubmitPetition therefore also signs the equivalent petitions that were
// committed earlier, so that the first of them gathers all signatures. It returns the outcome of
// the petition that is closest to completion.
func SubmitPetition(change roster.Change, key ident.Key, read func(func(View) error) error, submit func(Command) (Outcome, error)) (Outcome, error) {
	best, err := submit(Command{SignPetition: &SignPetition{RosterChange: change}})
	// mutant: do not combine concurrent signatures of a petition
	if err != nil || best.Code != PetitionPending || best.MissingSignatureCount == 0 {
		return best, err
	}
	var open []Petition
	if err := read(func(v View) error { open = v.Petitions(); return v.Err() }); err != nil {
		return best, err
	}
	for _, p := range open {
		if best.MissingSignatureCount == 0 || !p.RosterChange.IsSameRequest(change) || p.RosterChange.IsSignedBy(key.Public()) {
			continue
		}
		out, err := submit(Command{SignPetition: &SignPetition{RosterChange: roster.AddSignature(p.RosterChange, key)}})
		switch {
		case out.Code == VersionConflict: // another keeper has supplied the last signature in the meantime
			return Outcome{Code: Done}, nil
		case out.Code == RejectedByRoster: // for example, the replacement that it names has left
		case err != nil:
			return best, err
		case out.MissingSignatureCount < best.MissingSignatureCount:
			best = out
		}
	}
	return best, nil
}

// DistinctPetitions is like [View.Petitions], but if several pending membership changes make the
// same request, it returns only the one that has the most signatures.
func (v View) DistinctPetitions() (list []Petition) {
	for _, p := range v.Petitions() {
		i := slices.IndexFunc(list, func(o Petition) bool { return o.RosterChange.IsSameRequest(p.RosterChange) })
		if i < 0 {
			list = append(list, p)
		} else if len(p.RosterChange.Sigs) > len(list[i].RosterChange.Sigs) {
			list[i] = p
		}
	}
	return list
}
