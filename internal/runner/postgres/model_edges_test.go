package postgres

// edges is the part of the model's world in which the database goes back, the queue is recreated, or a second Redis appears.
type edges struct {
	standby    modelDatabase
	promotions uint8 // 1: there is a standby that lags; 2: it has been promoted
	lost       uint8 // bits of receipts that the promotion undid
	sequence   uint8
	numberOf   [modelReceipts]uint8 // a bit for each receipt

	leaseLapsed bool // the hosts of the first Redis know that they may no longer use the database
	challenged  bool // the second Redis has asked for the database since the first last renewed
	waitedLease bool // and a whole lease has passed since
	takenOver   bool
}

type modelDatabase struct {
	keys                      [4]modelKey
	sql                       [2]uint8
	pending, sealed, sequence uint8
}

// numbers turns bits of receipts into the bits of their numbers.
func (w *world) numbers(receipts uint8) (bits uint8) {
	for i, number := range w.numberOf {
		if receipts&(1<<i) != 0 {
			bits |= number
		}
	}
	return bits
}

// giveNumber models a random number as one that no other receipt has.
func (m *protocolModel) giveNumber(w *world, receipt int) {
	if w.numberOf[receipt] = 1 << receipt; !m.has("random numbers") {
		w.numberOf[receipt] = 1 << w.sequence
		w.sequence++
	}
}

func (m *protocolModel) edgeSteps(w *world, step stepper) {
	step(m.may("promotion") && w.promotions == 0, func(w *world) {
		w.standby, w.promotions = modelDatabase{w.keys, w.sql, w.pending, w.sealed, w.sequence}, 1
	})
	step(w.promotions == 1, promote)
	step(m.may("recreate") && w.redis.holder == 0, func(w *world) {
		if w.redis.place = [2]place{gone, gone}; !m.has("numbers outlive the queue") {
			w.redis.applied = 0
		}
	})
	if m.may("second Redis") {
		m.rivalSteps(w, step)
	}
}

// promote makes the standby the primary. Open transactions end, but calls on their way to Redis still arrive.
func promote(w *world) {
	w.keys, w.sql, w.pending, w.sequence = w.standby.keys, w.standby.sql, w.standby.pending, w.standby.sequence
	w.lost, w.standby, w.promotions = w.sealed&^w.standby.sealed, modelDatabase{}, 2
	for i, h := range w.hosts {
		if h.step == claimed || h.step == handling {
			w.hosts[i] = modelHost{}
		}
	}
}

func (m *protocolModel) rivalSteps(w *world, step stepper) {
	m.require(!w.takenOver || w.leaseLapsed, "two Redis servers at once")
	step(!w.takenOver, func(w *world) { w.leaseLapsed, w.challenged, w.waitedLease = false, false, false }) // a renewal
	step(!w.challenged, func(w *world) { w.challenged = true })
	step(w.challenged, func(w *world) { w.waitedLease, w.leaseLapsed = true, m.has("stop without the lease") })
	step(w.waitedLease || !m.has("one Redis"), func(w *world) { w.takenOver = true })
}
