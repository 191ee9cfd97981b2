// Command deaf stands in for a redhen that hangs, in tests: at first after half a minute,
// started again at once, and not any more when the box was restarted.
package main

import (
	"fmt"
	"net/http"
	"os"
	"time"

	"redhen/images/layout"
)

func main() {
	const runCountFile = layout.DataDir + "/runs" // a byte for each
	earlier, _ := os.ReadFile(runCountFile)       // none at first
	if err := os.WriteFile(runCountFile, append(earlier, '.'), 0o600); err != nil {
		os.Exit(1)
	}
	begin := time.Now()
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if len(earlier) == 1 || len(earlier) == 0 && time.Since(begin) > 30*time.Second {
			select {}
		}
		_, hung := layout.ReadHangMarker(os.DirFS("/"))
		fmt.Fprintf(w, "run %d, after a hang: %t\n", len(earlier)+1, hung)
	})
	if err := http.ListenAndServe(":80", handler); err != nil {
		os.Exit(1)
	}
}
