// Package flow writes durable workflows in Go, for plugins and for native handlers.
//
//	func ship(w *flow.Workflow, o Order) ([]Label, error) {
//		w.Undo("refund", func(s *flow.Context) error { return refund(o, s.Key()) })
//		_, err := flow.Step(w, "charge", func(s *flow.Context) (Payment, error) { return charge(o, s.Key()) }, flow.Attempts(5))
//		if err != nil {
//			return nil, err // runs the undo steps
//		}
//		if _, err := flow.Signal[Approval](w, "approved", 72*time.Hour); err != nil {
//			return nil, err
//		}
//		return flow.Children[Label](w, "ship", "shipping", o.Parcels).Wait()
//	}
//
//	func init() { flow.Handle(ship) } // native: srv.Handle("orders", parley.Workflow(ship))
//
// The function is run again from its start whenever a host does not have it in memory, and gets the recorded outcomes. So outside its steps it
// may depend only on its input and those outcomes: not on time.Now, package rand, the order of a map, or goroutines. Inputs and results travel as JSON.
package flow
