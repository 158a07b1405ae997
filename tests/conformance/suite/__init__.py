"""The stored traces that confirm the branches of the protocol on Apache ZooKeeper; see docs/development/testing.md.

A branch is *confirmed* if a trace that takes it has agreed with every release of its suite. The totals in
docs/accuracy.md omit the branches that those releases exclude, and conditional expressions do not count as branches.

Real servers reject the model of a neighboring suite: 3.6.4 and 3.8.6 reject each other's, and so do 3.9.2 and 3.9.6. No
trace tells 3.8.7 from 3.9.2, because their models differ only in a shutdown during a periodic snapshot, which the
harness cannot start.

The score of `zabcheck conform` on that page is that of 20 traces each on 3.6.4 (`--seed 132036400`), 3.8.7 (`--seed
132038700`) and 3.9.6 (`--seed 132039600`). One trace was drawn again because it entered a known deviation.
"""
