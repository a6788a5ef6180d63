// Package demand has a timer that runs only while there is something to do, so that an idle process sleeps and a busy one reads no clock.
//
// # What it promises
//
// If a caller makes something due and then calls [Timer.Start], the timer's function runs after that, even if the timer was just about to
// rest. While the timer runs, Start is one atomic load. The function never runs twice at a time.
//
// # What it assumes
//
// What is due can be seen from any goroutine before Start is called.
//
// # Concurrency
//
// Start and Stop may be called from any goroutine, also from the timer's function.
package demand
