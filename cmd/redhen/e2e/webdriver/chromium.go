package webdriver

import "encoding/base64"

// devtools sends Chromium a command of its own, beside the common protocol.
func devtools[T any](b *Browser, command string, params any) (T, error) {
	return call[T](b, "POST", "/goog/cdp/execute", map[string]any{"cmd": command, "params": params})
}

// Whole is a picture of the whole page, in light or dark colours; Chromium alone takes one.
func (b *Browser) Whole(dark bool) ([]byte, error) {
	colours := map[bool]string{true: "dark", false: "light"}[dark]
	type feature struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	}
	if _, err := devtools[any](b, "Emulation.setEmulatedMedia", map[string]any{"features": []feature{{"prefers-color-scheme", colours}}}); err != nil {
		return nil, err
	}
	type metrics struct {
		CSSContentSize struct{ Width, Height float64 }
	}
	page, err := devtools[metrics](b, "Page.getLayoutMetrics", none{})
	if err != nil {
		return nil, err
	}
	clip := map[string]float64{"x": 0, "y": 0, "width": width, "height": max(height, page.CSSContentSize.Height), "scale": 1}
	shot, err := devtools[struct{ Data string }](b, "Page.captureScreenshot", map[string]any{"clip": clip, "captureBeyondViewport": true})
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(shot.Data)
}
