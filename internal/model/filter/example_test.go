package filter_test

import (
	"fmt"

	"parley/internal/model/filter"
)

func ExampleFilter_Explain() {
	f, err := filter.CompileSQL("color = 'red' AND (quantity > 5 OR NOT weight > 20)", nil)
	if err != nil {
		fmt.Println(err)
		return
	}
	var m filter.Message
	m.Set("color", filter.String("red"))
	m.Set("quantity", filter.Int(3))
	fmt.Print(f.Explain(&m))
	// Output:
	// unknown  color = 'red' AND (quantity > 5 OR NOT weight > 20)
	// true       color = 'red'   (color is the string 'red')
	// unknown    quantity > 5 OR NOT weight > 20
	// false        quantity > 5   (quantity is the integer 3)
	// unknown      NOT weight > 20
	// unknown        weight > 20   (weight is missing)
}

func ExampleCompileSQL() {
	_, err := filter.CompileSQL("color = 'red' AND size", nil)
	fmt.Println(err)
	// Output: line 1, column 23: found the end, expected a comparison: = <> < <= > >=, IN, LIKE or IS NULL
}
