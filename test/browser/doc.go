// Package browser lets tests look at the dashboard in a headless Chromium.
//
// # What it promises
//
// A browser ends with its test. If GRAVEN_SCREENSHOTS names a folder, [Look] leaves a picture there.
//
// # What it assumes
//
// Chromium is on the PATH, and axe-core in tools/npm. Without them a test is skipped, or fails under GRAVEN_REQUIRE=all.
//
// # Concurrency
//
// Each test has a browser of its own.
package browser
