//go:build e2e

package failover

import (
	"io"
	"log"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// notesArgument makes the test binary run serveNotes.
const notesArgument = "serve-notes"

func notesCommand(t *testing.T) string {
	path, err := os.Executable()
	must(t, err)
	return path + " " + notesArgument
}

// serveNotes is a small web application with an SQLite database. POST /TEXT adds a note, and GET /
// lists all notes. /socket echoes what it receives after an upgrade.
func serveNotes() {
	if out, err := querySQLite("db", "PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS notes (text TEXT UNIQUE)"); err != nil {
		log.Fatal(out, err)
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("REDHEN_PORT"), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/socket" {
			conn, _, _ := http.NewResponseController(w).Hijack()
			defer conn.Close()
			io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			io.Copy(conn, conn)
			return
		}
		query := "SELECT text FROM notes ORDER BY rowid"
		if r.Method == http.MethodPost {
			query = "INSERT INTO notes VALUES ('" + strings.ReplaceAll(r.URL.Path[1:], "'", "''") + "')"
		}
		out, err := querySQLite("db", query)
		if err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
		io.WriteString(w, out)
	})))
}

func querySQLite(path, query string) (string, error) {
	out, err := exec.Command("sqlite3", "-cmd", ".timeout 15000", path, query).CombinedOutput()
	return string(out), err
}

func (h *house) addNote(text string) {
	h.t.Helper()
	_, err := h.visit("POST", "/"+text, "", "")
	must(h.t, err)
}
