//go:build night

package browser

import (
	"fmt"
	"os"
	"testing"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"redhen/cmd/redhen/boxproc"
)

// TestChessAtTwoHouses: Anna and Ben play an app that was made for messengers, each at the IP address of their own
// box. Her house burns, and his move is kept all the same.
func TestChessAtTwoHouses(t *testing.T) {
	mill, oak, anna, ben := twoNeighbours(t)
	if _, err := boxproc.Command(t.Context(), os.Getenv(boxproc.ProgramVariable), mill.Dir, "", "site", "chess", "--from", "../../demo/xdc/chess.xdc", "--as", "anna"); err != nil {
		t.Fatal(err)
	}
	anna.open(mill.URL() + "/~chess/")
	anna.sees("Start Game")
	anna.do("start", chromedp.Click("#join-btn"))
	anna.sees("Waiting for opponent")
	ben.open(oak.URL() + "/~chess/")
	ben.sees("Anna Brown", "is waiting for opponent")
	ben.do("join", chromedp.Click("#join-btn"))
	anna.moves("wP", "f2", "f3", ben)
	ben.moves("bP", "e7", "e5", anna)
	anna.moves("wP", "g2", "g4", ben)
	ben.do("reload", chromedp.Reload())
	ben.seesPiece("wP", "g4")
	ben.photo("xdc-chess")

	anna.open(mill.URL() + "/site/chess/entries")
	anna.sees("Ben Carter", "2 entries")
	anna.look("site-entries")
	anna.open(mill.URL() + "/~chess/")
	anna.seesPiece("wP", "g4")

	mill.burn(t)
	ben.moves("bQ", "d8", "h4", ben)
	ben.isTold("Kept here, on its way")
	ben.photo("xdc-chess-alone")
	ben.do("reload", chromedp.Reload())
	ben.sees("checkmate")
	anna.isTold("No house answers")
}

// twoNeighbours returns a circle of two houses, and their keepers, who are logged in at their own.
func twoNeighbours(t testing.TB) (mill, oak *house, anna, ben *phone) {
	dir := t.TempDir()
	mill, oak = newHouse(t, dir, "mill"), newHouse(t, dir, "oak")
	anna, ben = newPhone(t, "Anna", mill.HTTP), newPhone(t, "Ben", oak.HTTP)
	for _, page := range []string{"hello", "claim", "home-alone", "invite-box", "ticket", "join", "joining", "ticket-asked", "joined", "home", "login"} {
		anna.looked[page], ben.looked[page] = true, true // the first hour does
	}
	anna.claims(mill)
	anna.pairs(ben, oak)
	anna.logsIn(mill, "anna", annas)
	ben.logsIn(oak, "ben", bens)
	return mill, oak, anna, ben
}

func (p *phone) seesPiece(piece, square string) {
	p.t.Helper()
	p.awaits(fmt.Sprintf(`!$(":animated").length && $(".square-%s img:visible").attr("data-piece")`, square), piece)
}

// moves drags a piece with a finger, and waits until somebody sees it there.
func (p *phone) moves(piece, from, to string, watcher *phone) {
	p.t.Helper()
	p.seesPiece(piece, from)
	touch := func(kind input.DispatchTouchEventType, square string) {
		at := value[[2]float64](p, fmt.Sprintf(`((r) => [r.x + r.width / 2, r.y + r.height / 2])($(".square-%s")[0].getBoundingClientRect())`, square))
		call(p, "touch "+square, input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: kind, TouchPoints: []*input.TouchPoint{{X: at[0], Y: at[1]}}})
	}
	touch("touchStart", from)
	touch("touchMove", to)
	call(p, "let go", input.DispatchTouchEvent, input.DispatchTouchEventParams{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}})
	watcher.seesPiece(piece, to)
}
