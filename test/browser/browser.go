package browser

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// patience is how long a page may take to show something.
const patience = 90 * time.Second

// Start starts a headless Chromium, or says why not.
func Start(t *testing.T, more ...chromedp.ExecAllocatorOption) context.Context {
	t.Helper()
	if testing.Short() {
		t.Skip("needs a browser")
	}
	var path string
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		if p, err := exec.LookPath(name); err == nil {
			path = p
			break
		}
	}
	if path == "" {
		if os.Getenv("GRAVEN_REQUIRE") == "all" {
			t.Fatal("no Chromium on the PATH, and GRAVEN_REQUIRE=all wants every test")
		}
		t.Skip("no Chromium on the PATH: the page is not looked at (apt-get install chromium)")
	}
	opts := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.WindowSize(1280, 900),
		chromedp.Flag("disable-dev-shm-usage", true), chromedp.UserDataDir(t.TempDir()))
	ctx, cancelAll := chromedp.NewExecAllocator(t.Context(), append(opts, more...)...)
	ctx, cancelTab := chromedp.NewContext(ctx)
	t.Cleanup(func() {
		cancelTab()
		cancelAll()
	})
	if err := chromedp.Do(ctx); err != nil {
		t.Fatalf("start %s: %v", path, err)
	}
	return ctx
}

// Look runs actions and keeps a picture for people if GRAVEN_SCREENSHOTS names
// a folder.
func Look(ctx context.Context, t *testing.T, picture string, steps ...chromedp.Action[chromedp.Void]) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, 2*patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		shown, _ := chromedp.Run(ctx, chromedp.Evaluate[string](`document.body.innerText.replace(/\s+/g, " ")`))
		t.Fatalf("%s: %v\nthe page shows: %.6000s", picture, err, shown)
	}
	dir := os.Getenv("GRAVEN_SCREENSHOTS")
	if dir == "" {
		return
	}
	png, err := chromedp.Run(ctx, chromedp.FullScreenshot(100))
	if err != nil {
		t.Fatalf("%s: %v", picture, err)
	}
	if err := os.WriteFile(filepath.Join(dir, picture+".png"), png, 0o600); err != nil {
		t.Fatal(err)
	}
}

// Holds waits for a JavaScript expression to be true.
func Holds(expression string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		_, err := chromedp.PollFunction[bool]("() => !!("+expression+")",
			chromedp.WithPollingInterval(50*time.Millisecond), chromedp.WithPollingTimeout(patience))(ctx, tab)
		if err != nil {
			err = fmt.Errorf("%s: %w", expression, err)
		}
		return chromedp.Void{}, err
	}
}

// Shows waits until an element's text contains a word.
func Shows(selector, word string) chromedp.Action[chromedp.Void] {
	return Holds("[...document.querySelectorAll(" + strconv.Quote(selector) + ")].some(n => n.textContent.includes(" + strconv.Quote(word) + "))")
}

// Press waits until an element is visible and enabled, and clicks it. A redraw may replace the element at any time, so
// one script does both.
func Press(selector string) chromedp.Action[chromedp.Void] {
	return Holds(`(n => n?.checkVisibility({visibilityProperty: true}) && !n.disabled && (n.click(), true))(` +
		query(selector) + `)`)
}

// Fill waits until an input is visible, and sets its value.
func Fill(selector, value string) chromedp.Action[chromedp.Void] {
	return Holds(`(n => n?.checkVisibility() && (n.value = ` + strconv.Quote(value) + `, true))(` + query(selector) + `)`)
}

// Shortcut presses a character's key. Unlike with chromedp.KeyEvent, the page can keep the character from being typed.
func Shortcut(key string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		down := input.DispatchKeyEventParams{Type: "keyDown", Key: key, Text: key}
		_, err := cdp.Call(ctx, tab, input.DispatchKeyEvent, down)
		return chromedp.Void{}, err
	}
}

// Has waits until an element exists.
func Has(selector string) chromedp.Action[chromedp.Void] { return Holds(query(selector)) }

// Lacks waits until no element matches a selector.
func Lacks(selector string) chromedp.Action[chromedp.Void] { return Holds("!" + query(selector)) }

func query(selector string) string { return "document.querySelector(" + strconv.Quote(selector) + ")" }

// SaveDownloads makes the browser save its downloads in a folder.
func SaveDownloads(dir string) chromedp.Action[chromedp.Void] {
	return func(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
		allow := browser.SetDownloadBehaviorParams{Behavior: "allow", DownloadPath: dir}
		_, err := cdp.Call(ctx, tab, browser.SetDownloadBehavior, allow)
		return chromedp.Void{}, err
	}
}

// Dark makes the window dark and narrow, as an operator on call sees it.
func Dark(ctx context.Context, tab *chromedp.Target) (chromedp.Void, error) {
	_, err := cdp.Call(ctx, tab, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
		Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: "dark"}},
	})
	if err != nil {
		return chromedp.Void{}, err
	}
	return chromedp.EmulateViewport(480, 900)(ctx, tab)
}

// axeFile is where `make test-all` installs axe-core, from the repository's root.
const axeFile = "tools/npm/node_modules/axe-core/axe.min.js"

// Accessible checks the page with axe-core for serious findings, and for what is wider than the window or shows a value that was not known.
func Accessible(ctx context.Context, t *testing.T, root, page string) {
	t.Helper()
	axe, err := os.ReadFile(filepath.Join(root, axeFile))
	if err != nil && os.Getenv("GRAVEN_REQUIRE") != "all" {
		t.Skipf("%v: run npm ci --prefix tools/npm", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	const check = `;self.findings = undefined; axe.run({preload: false}).then(r => { self.findings = [
		...r.violations.filter(v => ["serious", "critical"].includes(v.impact)).map(v => v.id + ": " + v.nodes.map(n => n.html).join(" ").slice(0, 500)),
		...(document.documentElement.scrollWidth > document.documentElement.clientWidth ? ["the page is wider than the window"] : []),
		...(document.body.innerHTML.match(/.{0,40}(NaN|undefined|Invalid Date|\[object|Infinity)/g) ?? []),
	] }, e => { self.findings = [String(e)] }); true`
	_, err = chromedp.Run(ctx, chromedp.Evaluate[bool](string(axe)+check))
	if err == nil {
		err = chromedp.Do(ctx, Holds("self.findings"))
	}
	if err != nil {
		t.Fatalf("%s: %v", page, err)
	}
	if found, err := chromedp.Run(ctx, chromedp.Evaluate[[]string]("self.findings")); err != nil || len(found) > 0 {
		t.Errorf("%s: %q, %v", page, found, err)
	}
}
