package subject

import (
	"fmt"
	"testing"
)

func TestPrint(*testing.T) {
	b := &box[int]{}
	b.put("", 10, 100)
	fmt.Println(sum(1, b.items))
}
