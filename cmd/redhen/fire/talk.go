package fire

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/cmd/redhen/boxproc"
)

// talked is how many photos the person shows to the three keepers. Each gives every one a heart and a comment.
const talked = 4

// talk is an album in which people speak while a house burns.
type talk struct {
	album   string // the name of its space
	keepers []speaker
	group   errgroup.Group
}

// speaker is a keeper at the pages of their own box.
type speaker struct {
	login   string
	box     *boxproc.Box
	session *http.Cookie
}

// newTalk has the person make the album, and the keepers log in.
func (s *story) newTalk(ctx context.Context, session *http.Cookie) (*talk, error) {
	a, b, c, _ := houses()
	t := &talk{keepers: []speaker{{login: a.keeper, box: s.a}, {login: b.keeper, box: s.b}, {login: c.keeper, box: s.c}}}
	var group errgroup.Group
	for i, k := range t.keepers {
		group.Go(func() (err error) {
			t.keepers[i].session, err = logInAs(ctx, k.box, k.login)
			return err
		})
	}
	group.Go(func() (err error) {
		t.album, err = showPhotos(ctx, s.a, session)
		return err
	})
	return t, group.Wait()
}

// showPhotos ticks everybody, and returns the name of the album.
func showPhotos(ctx context.Context, box *boxproc.Box, session *http.Cookie) (string, error) {
	page, err := open(ctx, box, session, "/albums/show")
	if err != nil {
		return "", err
	}
	form := url.Values{"title": {"By the sea"}}
	for _, m := range regexp.MustCompile(`name="who" value="(\w+)"`).FindAllSubmatch(page, -1) {
		form.Add("who", string(m[1]))
	}
	for i := range talked {
		form.Add("pick", photoName(i))
	}
	resp, err := send(ctx, box, session, "/albums/show", form)
	if err != nil {
		return "", err
	}
	return regexp.MustCompile(`album\.[0-9a-f]+`).FindString(resp.Header.Get("Location")), nil
}

// begin has all speak, and returns when the first keeper is in the middle of it. Whose box stops answering sends the
// same form again at the house that is to stand.
func (t *talk) begin(ctx context.Context, stands *boxproc.Box) {
	middle := make(chan struct{})
	begun := time.Now().UnixMilli()
	for n, k := range t.keepers {
		t.group.Go(func() error {
			var err error
			for i := range 2 * talked {
				if n == 0 && i == 3 {
					close(middle)
				}
				form := url.Values{"what": {"like"}, "on": {"yes"}}
				if i%2 == 1 {
					form = url.Values{"what": {"say"}, "comment": {commentOf(k.login)}, "begun": {fmt.Sprint(begun)}}
				}
				if err == nil {
					err = k.speak(ctx, t.page(i/2), form, stands)
				}
			}
			return err
		})
	}
	<-middle
}

func (k *speaker) speak(ctx context.Context, page string, form url.Values, stands *boxproc.Box) error {
	resp, err := send(ctx, k.box, k.session, page, form)
	if resp == nil && k.box != stands {
		k.box = stands
		_, err = send(ctx, k.box, k.session, page, form)
	}
	return err
}

func (t *talk) page(photo int) string { return "/photo/" + t.album + "/" + photoName(photo) }

func commentOf(login string) string { return "What a day, says " + login }

// hearTalk looks at every box for what was said.
func (s *story) hearTalk(ctx context.Context) error {
	start := time.Now()
	if err := s.talk.group.Wait(); err != nil {
		return err
	}
	for _, box := range []*boxproc.Box{s.b, s.c, s.d} {
		if err := s.talk.isAt(ctx, box); err != nil {
			return err
		}
	}
	s.count("fire_hearts_and_comments_there_once", 2*talked*len(s.talk.keepers), "writes")
	s.seconds("fire_hearts_and_comments_read_after", time.Since(start))
	return nil
}

// isAt returns nil when a box shows every heart and every comment, once.
func (t *talk) isAt(ctx context.Context, box *boxproc.Box) error {
	for i := range talked {
		page, err := open(ctx, box, t.keepers[1].session, t.page(i))
		if err != nil {
			return err
		}
		hearts := strings.ToLower(regexp.MustCompile(`Hearts from [^<]*`).FindString(string(page)))
		_, comments, _ := strings.Cut(string(page), `<ul class="comments">`)
		for _, k := range t.keepers {
			if h, c := strings.Count(hearts, k.login), strings.Count(comments, commentOf(k.login)); h != 1 || c != 1 {
				return fmt.Errorf("%s%s has %d hearts and %d comments of %s, want one of each", box.URL(), t.page(i), h, c, k.login)
			}
		}
	}
	return nil
}
