package program

// PriceCents is what each step of a priced child must charge.
const PriceCents = 2500

// centsPerUnit is where the versions differ in what an input means: an Amount is in cents for A, and in dollars for B.
func (in Interpreter) centsPerUnit() int {
	if in.Version == "B" {
		return 100
	}
	return 1
}
