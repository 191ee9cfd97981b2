package syncguard

import "redhen/appliance/files/space"

// A doubt is why a desktop app is told another fingerprint than the usual one. The app stores the fingerprint on its
// disk, so that protects its files also when it has lost its cookies.
type doubt string

const (
	noDoubt doubt = ""
	// doubtAsked: a file of the app is kept in one house, and it was not told that it is stored.
	doubtAsked doubt = "asked"
	// doubtAlone: it has begun a run with the fingerprint for that, and any house that is not alone tells it another.
	doubtAlone doubt = "alone"
	// doubtLost: it has seen what the houses lack. That stays: nobody knows when it has sent everything again.
	doubtLost doubt = "lost"
)

// Usual is the fingerprint of a space while nothing is in doubt.
const Usual = "redhen"

// Fingerprint returns the one to tell this program.
func (v *Visit) Fingerprint() string {
	switch v.state.doubt {
	case doubtAlone:
		return string(doubtAlone)
	case doubtLost:
		return string(doubtLost) + "-" + v.state.about
	}
	return Usual
}

// Stored returns nil when the program may be told that its file is stored, which so many houses have; else space.ErrUnsettled.
// A desktop app then finds the file in its next run, which has another fingerprint.
func (v *Visit) Stored(kept int) error {
	if kept > 1 || !v.jar.desktop || v.state.doubt == doubtAlone || v.state.doubt == doubtLost {
		return nil
	}
	if _, open, err := v.space.Shown(v.ctx); err == nil && !open { // one house is all that decides
		return nil
	}
	v.state.doubt, v.unsettled = doubtAsked, true
	return space.ErrUnsettled
}

// beginRun moves the doubt on. A run with another fingerprint undoes what others removed since the last one, and
// keeps both sides of what they changed: so the usual one comes back in a run before which nothing has happened.
func (v *Visit) beginRun(together bool, albums sight) {
	if len(albums.lost) > 0 {
		v.state.doubt, v.state.about = doubtLost, digest(append(albums.lost, v.state.about)...)
	}
	if v.state.doubt != doubtAsked && v.state.doubt != doubtAlone {
		return
	}
	mark, open, err := v.space.Shown(v.ctx)
	all := digest(append(albums.marks, mark)...)
	switch {
	case !together || open || albums.open || err != nil:
		v.state.doubt, v.state.about = doubtAlone, ""
	case v.state.doubt == doubtAsked || v.state.about == all:
		v.state.doubt, v.state.about = noDoubt, ""
	default:
		v.state.about = all
	}
}
