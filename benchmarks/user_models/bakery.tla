------------------------------- MODULE bakery -------------------------------
(* The bakery lock on atomic registers, with bounded tickets; equivalent to bakery.py. *)
EXTENDS Naturals, FiniteSets
CONSTANTS N, Tickets
VARIABLES pc, other, highest, choosing, ticket
vars == <<pc, other, highest, choosing, ticket>>

Procs == 1..N
Ahead(a, b) == ticket[a] < ticket[b] \/ (ticket[a] = ticket[b] /\ a < b)

Advance(me, repeat, done) ==
  LET next == IF other[me] + 1 = me THEN other[me] + 2 ELSE other[me] + 1 IN
  /\ pc' = [pc EXCEPT ![me] = IF next <= N THEN repeat ELSE done]
  /\ other' = [other EXCEPT ![me] = IF next <= N THEN next ELSE 0]

Init == /\ pc = [i \in Procs |-> "idle"]
        /\ other = [i \in Procs |-> 0]
        /\ highest = [i \in Procs |-> 0]
        /\ choosing = [i \in Procs |-> FALSE]
        /\ ticket = [i \in Procs |-> 0]

RaiseFlag(me) ==
  /\ pc[me] = "idle"
  /\ choosing' = [choosing EXCEPT ![me] = TRUE]
  /\ Advance(me, "scan", "draw")
  /\ UNCHANGED <<highest, ticket>>

Scan(me) ==
  /\ pc[me] = "scan"
  /\ highest' = [highest EXCEPT ![me] = IF ticket[other[me]] > @ THEN ticket[other[me]] ELSE @]
  /\ Advance(me, "scan", "draw")
  /\ UNCHANGED <<choosing, ticket>>

Draw(me) ==
  /\ pc[me] = "draw"
  /\ highest[me] < Tickets
  /\ ticket' = [ticket EXCEPT ![me] = highest[me] + 1]
  /\ highest' = [highest EXCEPT ![me] = 0]
  /\ pc' = [pc EXCEPT ![me] = "lower"]
  /\ UNCHANGED <<other, choosing>>

LowerFlag(me) ==
  /\ pc[me] = "lower"
  /\ choosing' = [choosing EXCEPT ![me] = FALSE]
  /\ Advance(me, "await_flag", "critical")
  /\ UNCHANGED <<highest, ticket>>

AwaitFlag(me) ==
  /\ pc[me] = "await_flag"
  /\ ~choosing[other[me]]
  /\ pc' = [pc EXCEPT ![me] = "await_ticket"]
  /\ UNCHANGED <<other, highest, choosing, ticket>>

AwaitTicket(me) ==
  /\ pc[me] = "await_ticket"
  /\ ticket[other[me]] = 0 \/ Ahead(me, other[me])
  /\ Advance(me, "await_flag", "critical")
  /\ UNCHANGED <<highest, choosing, ticket>>

Leave(me) ==
  /\ pc[me] = "critical"
  /\ ticket' = [ticket EXCEPT ![me] = 0]
  /\ pc' = [pc EXCEPT ![me] = "idle"]
  /\ UNCHANGED <<other, highest, choosing>>

Next == \E me \in Procs :
  RaiseFlag(me) \/ Scan(me) \/ Draw(me) \/ LowerFlag(me) \/ AwaitFlag(me) \/ AwaitTicket(me) \/ Leave(me)
Spec == Init /\ [][Next]_vars

MutualExclusion == Cardinality({i \in Procs : pc[i] = "critical"}) <= 1
LowestTicketFirst == \A a, b \in Procs : (a # b /\ pc[a] = "critical" /\ ticket[b] # 0) => ~Ahead(b, a)
=============================================================================
