package webdriver

import "encoding/base64"

// callDevTools sends Chromium a DevTools Protocol command, which is not part of WebDriver.
func callDevTools[T any](b *Browser, command string, params any) (T, error) {
	return sendCommand[T](b, "POST", "/goog/cdp/execute", map[string]any{"cmd": command, "params": params})
}

// FullPageScreenshot returns a screenshot of the entire page in the light or dark colour scheme.
// Only Chromium supports it.
func (b *Browser) FullPageScreenshot(dark bool) ([]byte, error) {
	colours := map[bool]string{true: "dark", false: "light"}[dark]
	type mediaFeature struct {
		Name  string `json:"name"`
		Value string `json:"value"`
	}
	if _, err := callDevTools[any](b, "Emulation.setEmulatedMedia", map[string]any{"features": []mediaFeature{{"prefers-color-scheme", colours}}}); err != nil {
		return nil, err
	}
	type layoutMetrics struct {
		CSSContentSize struct{ Width, Height float64 }
	}
	page, err := callDevTools[layoutMetrics](b, "Page.getLayoutMetrics", emptyParams{})
	if err != nil {
		return nil, err
	}
	clip := map[string]float64{"x": 0, "y": 0, "width": screenWidth, "height": max(screenHeight, page.CSSContentSize.Height), "scale": 1}
	shot, err := callDevTools[struct{ Data string }](b, "Page.captureScreenshot", map[string]any{"clip": clip, "captureBeyondViewport": true})
	if err != nil {
		return nil, err
	}
	return base64.StdEncoding.DecodeString(shot.Data)
}
