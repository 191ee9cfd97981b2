package langpref

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/i18n"
	"redhen/provision/ident"
)

const ada = ident.AccountID("00000000000000aa")

// one is the space of one person, and counts who asks for it.
type one struct {
	fs    *space.FS
	asked int
	away  error // no house with it is in reach
}

func (o *one) Names(context.Context, ident.AccountID) ([]string, error) { return []string{"ada"}, nil }

func (o *one) Space(context.Context, ident.AccountID, string) (*space.FS, error) {
	o.asked++
	return o.fs, o.away
}

// TestAChoice: it stands beside what else the folder has, costs one look a minute, and stays
// when the houses that know it are away.
func TestAChoice(t *testing.T) {
	ctx, now := t.Context(), time.Now()
	files := &one{fs: space.New(space.Config{Store: spacetest.New(t), Account: ada})}
	if _, err := files.fs.SetProps(ctx, "/", map[string][]byte{"{x:}colour": []byte("\nred")}, space.WriteOptions{}); err != nil {
		t.Fatal(err)
	}
	clock := func() time.Time { return now }
	here, there := New(files, clock), New(files, clock)
	if w := there.Of(ctx, ada); w != nil {
		t.Errorf("nobody chose %s", w.Lang())
	}
	if err := here.Choose(ctx, ada, i18n.Named("de")); err != nil {
		t.Fatal(err)
	}
	asked := files.asked
	if w := here.Of(ctx, ada); w == nil || w.Lang() != "de" || files.asked != asked {
		t.Errorf("%v after %d looks", w, files.asked-asked)
	}
	if there.Of(ctx, ada) != nil || files.asked != asked {
		t.Error("a minute is not over")
	}
	now = now.Add(fresh)
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("Accept-Language", "en")
	if there.For(r, ada).Lang() != "de" || there.For(r, "").Lang() != "en" || (*Tongues)(nil).For(r, ada).Lang() != "en" {
		t.Error("who chose goes before what the browser likes, and nobody else does")
	}
	now, files.away = now.Add(fresh), errors.New("away")
	if w := there.Of(ctx, ada); w == nil || w.Lang() != "de" {
		t.Error("the choice is forgotten while a house is away")
	}
	files.away = nil
	if err := here.Choose(ctx, ada, nil); err != nil || here.Of(ctx, ada) != nil {
		t.Errorf("it can be taken back: %v", err)
	}
	if top, err := files.fs.Stat(ctx, "/"); err != nil || len(top.Props) != 1 {
		t.Errorf("what else the folder had: %v, %v", top.Props, err)
	}
}
