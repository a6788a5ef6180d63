// Package subject has functions of the shapes that a branch to a weakened body has to fit.
package subject

const factor = 2

type box[T any] struct{ items []T }

func (b *box[T]) put(_ string, items ...T) { b.items = append(b.items, items...) }

func sum(first int, more []int) (total int) {
	defer func() { total += first }()
	first, next := first*factor, 0
loop:
	for {
		if next == len(more) {
			break loop
		}
		total += more[next]
		next++
	}
	return
}
